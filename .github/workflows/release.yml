name: Release

# A tag such as v0.1.0 builds the package and publishes it by trusted publishing: the index has to know this workflow and
# the environment "pypi"; no password or token is stored anywhere.
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
      - name: Check that tag, package and changelog name the same version
        run: |
          version=$(python -c 'import tomllib; print(tomllib.load(open("pyproject.toml", "rb"))["project"]["version"])')
          test "$GITHUB_REF_NAME" = "v$version"
          grep -q "$version" CHANGELOG.md
          grep -q "version: $version" CITATION.cff
      - run: python -m pip install build twine
      - run: python -m build && python -m build --outdir dist bench
      - run: python -m twine check --strict dist/*
      - name: Try the wheel
        run: |
          python -m venv /tmp/env
          /tmp/env/bin/pip install dist/motionveil-*.whl
          /tmp/env/bin/motionveil obfuscate docs/images/fillers.jpg -o /tmp/out.png
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  publish:
    needs: build
    runs-on: ubuntu-latest
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - uses: pypa/gh-action-pypi-publish@release/v1
