# SPDX-License-Identifier: GPL-3.0-or-later
"""Application settings in ``.trivet.yaml``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.project.test_check import FILES, run, write
from trivet.release.project import check
from trivet.release.project.trivet_yaml import TrivetSettings


def write_settings(folder: Path, text: str) -> Path:
    return write(folder, {**FILES, ".trivet.yaml": f"applications:\n  shop:\n{text}"})


def test_defaults_apply_without_a_file(tmp_path: Path) -> None:
    assert check(write(tmp_path, FILES)).own("shop") == TrivetSettings("/health_check.php", ("/",), "auto")


def test_parses_every_key(tmp_path: Path) -> None:
    text = "    health_page: /up\n    warm_up: [/, /a]\n    hold: php bin/needs-hold --quiet\n"
    project = check(write_settings(tmp_path, text))
    assert (project.errors, project.warnings) == ((), ())
    own = project.own("shop")
    assert (own.health_page, own.warm_up) == ("/up", ("/", "/a"))
    assert own.hold_command == "php bin/needs-hold --quiet" and TrivetSettings(hold="never").hold_command is None
    assert project.to_dict()["applications"][0]["own"]["hold"] == "php bin/needs-hold --quiet"


@pytest.mark.parametrize(
    ("text", "key", "message"),
    [
        ("    health_page: up\n", "health_page", "starts with a slash"),
        ("    warm_up: [up]\n", "warm_up", "starts with a slash"),
        ("    hold: allways\n", "hold", "did you mean `always`?"),
        ('    hold: "php \'x"\n', "hold", "is not a valid command"),
    ],
)
def test_reports_an_error_with_its_line(tmp_path: Path, text: str, key: str, message: str) -> None:
    (error,) = check(write_settings(tmp_path, text)).errors
    assert (error.file, error.line, error.key) == (".trivet.yaml", 3, f"applications.shop.{key}")
    assert message in error.message


def test_reports_unknown_applications_and_keys(tmp_path: Path) -> None:
    write(tmp_path, {**FILES, ".trivet.yaml": "applications:\n  shopp: {}\n  shop: {warmup: [/]}\n"})
    project = check(tmp_path)
    assert "did you mean `shop`?" in project.errors[0].message
    assert "did you mean `warm_up`?" in project.warnings[0].message


def test_command_prints_the_effective_settings(tmp_path: Path) -> None:
    code, output = run(str(write_settings(tmp_path, "    health_page: /up\n    hold: never\n")))
    told = " ".join(output.split())
    assert code == 0 and "health page /up" in told and "hold never" in told
