namespace: trivet
name: commerce
version: 0.2.0
readme: README.md
authors:
  - Trivet
description: Three redundant nodes for a Magento shop, made larger one after the other while customers keep buying
license_file: LICENSE
tags: [infrastructure, database, linux, ha, magento]
# It comes with the PyPI package "ansible", which pyproject.toml pins; >= keeps both of its majors. So does amazon.aws, which
# only trivet_provider aws needs.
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
