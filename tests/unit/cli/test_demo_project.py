# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/demo --project``, up to the point where it creates the lab."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from unittest.mock import Mock

import pytest

from trivet.cli import demo, demo_project
from trivet.cli.output import Output
from trivet.errors import InputError
from trivet.machines.lab import Lab
from trivet.model import Environment
from trivet.operations.project_lab import DOMAIN, build_variables, lab_inventory
from trivet.paths import collection_root, shop_directory

AUTH = json.dumps({"http-basic": {"repo.magento.com": {"username": "public", "password": "private"}}})


class LabRequestedError(Exception):
    """Stops the demo before it creates containers."""


@pytest.fixture
def removed(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The labs that the demo has removed."""
    names: list[str] = []

    def up(_lab: Lab, like: Environment, **_options: object) -> None:
        raise LabRequestedError(like)

    monkeypatch.delenv("COMPOSER_AUTH", raising=False)
    monkeypatch.setattr(Lab, "down", lambda lab, _progress: names.append(lab.name))
    monkeypatch.setattr(Lab, "up", up)
    return names


def repository(folder: Path, version: str = "2.4.8-p5", php: str = "~8.3.0||~8.4.0", **package: object) -> Path:
    project = Path(shutil.copytree(collection_root() / "tests/applications/plain", folder / "plain"))
    base = {"name": "magento/magento2-base", "version": version, "require": {"php": php}, **package}
    (project / "composer.lock").write_text(json.dumps({"packages": [base]}))
    return project


def requested_lab(project: Path) -> Environment:
    with pytest.raises(LabRequestedError) as raised:
        demo.demo(Mock(), project=project)
    return raised.value.args[0]


@pytest.mark.parametrize(
    ("version", "php", "release"), [("2.4.8-p5", "~8.4.0", "trixie"), ("2.4.7-p7", "~8.2.0", "bookworm")]
)
def test_lab_matches_the_project(removed: list[str], tmp_path: Path, version: str, php: str, release: str) -> None:
    like = requested_lab(repository(tmp_path, version, php))
    assert (like.variables["base_debian_release"], len(like.nodes), like.probe_contract) == (release, 3, "magento")
    assert removed == ["demo"]


def test_credentials_come_from_the_environment(
    removed: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    project = repository(tmp_path, dist={"url": "https://repo.magento.com/archives/base.zip"})
    with pytest.raises(InputError, match=r"no credentials for repo\.magento\.com") as raised:
        demo.demo(Mock(), project=project)
    assert "export COMPOSER_AUTH" in raised.value.next_command and not removed
    monkeypatch.setenv("COMPOSER_AUTH", AUTH)
    requested_lab(project)
    assert build_variables({"COMPOSER_AUTH": AUTH, "OTHER": "x"}) == {"build:COMPOSER_AUTH": AUTH}


def test_bad_input_removes_no_lab(removed: list[str], tmp_path: Path) -> None:
    project = repository(tmp_path)
    for options, message in (
        ({"project": tmp_path / "missing"}, "missing"),
        ({"project": shop_directory()}, "not a Magento"),
        ({"project": repository(tmp_path / "old", "2.3.4", "~7.3.0")}, "PHP 7"),
        ({"project": project, "size": "13"}, "13"),
        ({"project": project, "rate": 0.0}, "--rate"),
        ({"project": project, "release": "buster"}, "buster"),
        ({"project": project, "integration": True}, "--integration"),
    ):
        with pytest.raises(InputError, match=message):
            demo.demo(Mock(), **options)
    assert not removed


def test_the_demo_prints_address_hosts_line_and_login(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    demo_project.show_access(lab_inventory(tmp_path / "shop", {}), "a1secret", Output(False))
    printed = " ".join(capsys.readouterr().out.split())
    assert f"/etc/hosts: 192.0.2.21 {DOMAIN}" in printed
    assert f"https://{DOMAIN}/admin/ user admin password a1secret" in printed
