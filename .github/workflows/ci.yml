name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # torch's build for CPUs is a tenth of the size of the one for GPUs.
  PIP_EXTRA_INDEX_URL: https://download.pytorch.org/whl/cpu
  PIP_DISABLE_PIP_VERSION_CHECK: "1"

jobs:
  lint:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
          cache: pip
          cache-dependency-path: constraints.txt
      - run: make lint

  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.14", "3.15"]
    runs-on: ${{ matrix.os }}
    # Some tests use signals and limits that only Unix has.
    continue-on-error: ${{ matrix.os == 'windows-latest' }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
          cache: pip
          cache-dependency-path: constraints.txt
      # constraints.txt holds the versions that were tested on Linux with Python 3.14; elsewhere the ranges decide.
      - if: runner.os == 'Linux' && matrix.python == '3.14'
        run: python -m pip install --constraint constraints.txt --editable '.[test,ci]' --editable './bench[test]'
      - if: runner.os != 'Linux' || matrix.python != '3.14'
        run: python -m pip install --editable ".[test]" --editable "./bench[test]"
      - run: python -m pytest --numprocesses auto --dist loadfile -m "not slow and not gpu and not weights"

  coverage:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
          cache: pip
          cache-dependency-path: constraints.txt
      - run: make coverage
      - uses: actions/upload-artifact@v4
        with:
          name: coverage
          path: build/coverage

  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
      - run: python -m pip install build twine
      - run: python -m build && python -m build --outdir dist bench
      - run: python -m twine check --strict dist/*
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  install:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.14", "3.15"]
    runs-on: ${{ matrix.os }}
    defaults:
      run:
        shell: bash
    steps:
      # Only the picture is taken from the repository: the package must work without it.
      - uses: actions/checkout@v4
        with:
          sparse-checkout: docs/images
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - run: python -m pip install dist/motionveil-*.whl
      - run: |
          motionveil --version
          motionveil doctor
          motionveil obfuscate docs/images/fillers.jpg -o out.png
          test -s out.png

  docs:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
          cache: pip
          cache-dependency-path: constraints.txt
      - run: make docs
      - uses: actions/upload-artifact@v4
        with:
          name: docs
          path: build/site

  docker:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: docker build --tag motionveil .
      - run: |
          docker run --rm --network none --user "$(id -u):$(id -g)" --volume "$PWD/docs/images:/work" motionveil \
            obfuscate fillers.jpg -o out.png
          test -s docs/images/out.png
