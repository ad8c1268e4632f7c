# SPDX-License-Identifier: GPL-3.0-or-later
"""``applications.yaml``: several applications in one file."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.project.test_check import FILES, SERVICES, write
from trivet.release.project import Project, check

MAPPING = """
.php: &php
  type: php:8.2
  relationships: {database: 'mysql:mysql'}
shop:
  <<: *php
  crons: {c: {spec: '* * * * *', cmd: run}}
front:
  type: nodejs:20
  source: {root: front}
"""
LISTING = """
- {name: shop, type: 'php:8.2', relationships: {database: 'mysql:mysql'}}
- {name: front, type: 'nodejs:20', source: {root: front}}
"""
ROUTES = "'https://{default}/': {type: upstream, upstream: 'shop:http'}\n"


def project(folder: Path, text: str, **more: str) -> Project:
    files = {".magento/services.yaml": SERVICES, ".magento/routes.yaml": ROUTES, **more}
    return check(write(folder, {**files, ".magento/applications.yaml": text}))


@pytest.mark.parametrize("text", [MAPPING, LISTING])
def test_several_applications_in_one_file(tmp_path: Path, text: str) -> None:
    found = project(tmp_path, text)
    assert found.errors == () and ["can be built but not deployed" in item.message for item in found.warnings] == [True]
    assert [(item.name, item.runtime, item.root) for item in found.applications] == [
        ("shop", "php", "/"),
        ("front", "nodejs", "front"),
    ]


def test_can_be_combined_with_an_application_file(tmp_path: Path) -> None:
    beside = {".magento.app.yaml": FILES[".magento.app.yaml"]}
    found = project(tmp_path, "front: {type: 'nodejs:20', source: {root: front}}\n", **beside)
    assert found.ok and [item.name for item in found.applications] == ["shop", "front"]
    twice = project(tmp_path, "shop: {type: 'php:8.2'}\n", **beside)
    assert "is already used by the application in .magento.app.yaml" in twice.errors[0].message


def test_error_includes_the_application_name(tmp_path: Path) -> None:
    found = project(tmp_path, MAPPING + "  disk: 1\nother: 5\n")
    assert [(item.line, item.key) for item in found.errors] == [(11, "front.disk"), (12, "other")]
