# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet guard changes`` and ``accept``, against fake nodes."""

from __future__ import annotations

import json
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest
import typer
from typer.testing import CliRunner

from trivet.api import Environment
from trivet.cli import commands
from trivet.errors import InputError, RemoteError
from trivet.operations.guard import integrity

CHANGE = {"id": "ab12", "at": 1.0, "kind": "file", "description": "new file [red]marker.php"}


@pytest.fixture
def responses(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """The second node's responses by command. The first node has an old agent."""
    responses: dict[str, Any] = {}

    def agent(node: Any, *words: str, timeout: float) -> Any:
        if node.name == "n1" or not responses:
            raise RemoteError("invalid choice: 'integrity'")
        return responses[" ".join(words[1:])]

    description: Any = SimpleNamespace(label="shop", nodes=[SimpleNamespace(name=n, door="") for n in ("n1", "n2")])
    monkeypatch.setattr(Environment, "load", lambda _name: Environment(description))
    monkeypatch.setattr(integrity, "Nodes", lambda _environment: nullcontext(SimpleNamespace(agent=agent)))
    return responses


def guard(*words: str) -> Any:
    commands.add(app := typer.Typer(), "guard", words[0])
    return CliRunner().invoke(app, ["guard", words[0], "shop", *words[1:]], catch_exceptions=False)


@pytest.mark.parametrize(
    ("changes", "problems", "code", "text"),
    [([], [], 0, "No changes"), ([CHANGE], [], 1, "[red]marker.php"), ([], ["overdue"], 1, "warning: overdue")],
)
def test_only_a_complete_check_without_changes_succeeds(responses, changes, problems, code, text) -> None:
    responses["list"] = {"checked": 1.0, "changes": changes, "problems": problems}
    result = guard("changes")
    assert result.exit_code == code and text in result.stdout and ("No changes" in result.stdout) == (code == 0)
    assert json.loads(guard("changes", "--json").stdout) == responses["list"]


def test_changes_are_accepted_by_id_or_all(responses: dict[str, Any]) -> None:
    responses["accept ab12"] = responses["accept --all"] = {"accepted": [CHANGE], "unknown": []}
    assert "accepted ab12" in guard("accept", "ab12").stdout
    assert json.loads(guard("accept", "--all", "--json").stdout) == {"accepted": [CHANGE]}


@pytest.mark.parametrize("words", [(), ("ab12", "--all"), ("ff",), ("--", "--all")])
def test_invalid_input_is_refused(responses: dict[str, Any], words: tuple[str, ...]) -> None:
    responses["accept ff"] = {"accepted": [], "unknown": ["ff"]}
    with pytest.raises(InputError):
        guard("accept", *words)


@pytest.mark.usefixtures("responses")
def test_old_agents_need_a_converge() -> None:
    with pytest.raises(RemoteError, match="n2 needs a converge"):
        guard("changes")
