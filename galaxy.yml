namespace: trivet
name: commerce
version: 0.3.0
readme: README.md
authors:
  - Trivet
description: Run Magento on three redundant nodes, and resize them one at a time without downtime
license_file: LICENSE
tags: [infrastructure, database, linux, ha, magento]
# The PyPI package "ansible", pinned in pyproject.toml, includes community.general; >= allows all supported major versions.
# It also includes amazon.aws, which only trivet_provider aws needs.
dependencies:
  community.general: ">=10.0.0"
repository: https://example.org/trivet/commerce
documentation: https://example.org/trivet/commerce/docs
homepage: https://example.org/trivet
issues: https://example.org/trivet/issues
build_ignore:
  - .git
  - .cache
  - .venv
  - .state
  - dist
  - "*.egg-info"
  - .ruff_cache
  - .mypy_cache
  - .pytest_cache
  - .hypothesis
  - .import_linter_cache
  - .ansible
  - __pycache__
  - .ci
  - tests
  - molecule
  - benchmarks
