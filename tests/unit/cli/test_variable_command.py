# SPDX-License-Identifier: GPL-3.0-or-later
"""`trivet variable set` reads a value from standard input, and strips what editors and shells add."""

from __future__ import annotations

from pathlib import Path

import pytest
from typer.testing import CliRunner

from trivet.cli import variable
from trivet.cli.main import app
from trivet.errors import InputError

KEYS = Path(__file__).parents[1] / "project" / "cloud-files" / "30-typed-values"


class FakeVariables:
    name = "shop"

    def __init__(self) -> None:
        self.values: dict[str, str] = {}

    def applied_by(self, name: str) -> str:
        return "trivet redeploy shop"

    def set(self, name: str, value: str, *, sensitive: bool) -> bool:
        self.values[name] = value
        return True


@pytest.fixture
def kept(monkeypatch: pytest.MonkeyPatch) -> FakeVariables:
    found = FakeVariables()
    monkeypatch.setattr(variable, "forward_to_grid", lambda name: None)
    monkeypatch.setattr("trivet.operations.variables.variables_for", lambda name: found)
    return found


@pytest.mark.parametrize("name", ["key-notepad.txt", "key-powershell.txt"])
def test_normalizes_a_key_saved_on_windows(kept: FakeVariables, name: str) -> None:
    result = CliRunner().invoke(app, ["variable", "set", "shop", "env:KEY"], input=(KEYS / name).read_bytes())
    assert (result.exit_code, kept.values) == (0, {"env:KEY": "sk_test_4711"})


def test_rejects_a_key_in_another_encoding(kept: FakeVariables) -> None:
    content = (KEYS / "key-ansi.txt").read_bytes()
    result = CliRunner().invoke(app, ["variable", "set", "shop", "env:KEY"], input=content)
    assert isinstance(result.exception, InputError) and not kept.values
    assert "standard input, line 1, column 3: byte 0xFC is not UTF-8" in result.exception.message


@pytest.mark.parametrize("value", ["-1", "-0.5", "-1G"])
def test_accepts_a_negative_number(kept: FakeVariables, value: str) -> None:
    for words in (["php:memory_limit", value, "--json"], ["--json", "php:memory_limit", value]):
        assert CliRunner().invoke(app, ["variable", "set", "shop", *words]).exit_code == 0
        assert kept.values.pop("php:memory_limit") == value


def test_rejects_an_empty_secret_from_a_pipe(kept: FakeVariables) -> None:
    words = ["variable", "set", "shop", "env:KEY", "--sensitive"]
    for piped in ("", "\n"):
        assert isinstance(CliRunner().invoke(app, words, input=piped).exception, InputError) and not kept.values
    assert CliRunner().invoke(app, [*words, ""]).exit_code == 0 and kept.values == {"env:KEY": ""}
