# Set up with: pip install pre-commit && pre-commit install
# The version of ruff is that of constraints.txt. Types and tests take longer: make test.
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        entry: ruff check --fix --force-exclude
        language: python
        types_or: [python, pyi]
        additional_dependencies: [ruff==0.17.9]
      - id: ruff-format
        name: ruff format
        entry: ruff format --force-exclude
        language: python
        types_or: [python, pyi]
        additional_dependencies: [ruff==0.17.9]
  - repo: https://github.com/pre-commit/pre-commit-hooks
    rev: v5.0.0
    hooks:
      - id: check-added-large-files
        args: [--maxkb=500]
      - id: check-merge-conflict
      - id: check-toml
      - id: check-yaml
        args: [--unsafe]
      - id: end-of-file-fixer
        exclude: ^(bench/)?(results|tests/golden)/
      - id: trailing-whitespace
        exclude: ^(bench/)?(results|tests/golden)/
