# SPDX-License-Identifier: GPL-3.0-or-later
"""Deciding whether requests are held during the deploy hook."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any, cast

import pytest

from tests.unit.environments import environment
from trivet.changes.deploy.steps import DeploySteps
from trivet.errors import ChangeHalted
from trivet.machines.remote import Nodes, RemoteResult
from trivet.model import Node

MAGENTO = {"test -f bin/magento": 0}
DATABASE, SETTINGS = "php bin/magento setup:db:status", "php bin/magento app:config:status"


class Asked:
    """Nodes that return an exit code for each check. The active release returns ``serving``."""

    def __init__(self, codes: Mapping[str, int], changed: Sequence[str] = (), serving: int = 0) -> None:
        self._codes = codes
        self._changed = changed
        self._serving = serving
        self.commands: list[Sequence[str]] = []

    def run_agent(self, node: Node, words: Sequence[str], timeout: float) -> RemoteResult:
        if words[1] == "foresee":
            return RemoteResult(node.name, 0, json.dumps({"forecast": None, "static": False}), "")
        assert tuple(words) == ("release", "schema", "shop-2")
        return RemoteResult(node.name, 0, json.dumps({"changed": self._changed}), "")

    def follow(self, node: Node, command: Sequence[str], line: Callable[[str], None], timeout: float) -> RemoteResult:
        self.commands.append(command)
        code = self._codes[command[-1]] if command[3] == "shop-2" else self._serving
        return RemoteResult(node.name, 0, json.dumps({"code": code}), "")

    def parse_response(self, result: RemoteResult, words: Sequence[str]) -> Any:
        return json.loads(result.output)


def ask(codes: Mapping[str, int], hold: str = "auto", before: str | None = "shop-1", **said: Any) -> tuple[bool, str]:
    nodes = Asked(codes, **said)
    return DeploySteps(environment(), cast(Nodes, nodes), "me", lambda _node, _text: None).check_migrations(
        "shop-2", hold, before
    )[:2]


def test_no_hold_without_changes() -> None:
    assert ask({**MAGENTO, SETTINGS: 0})[0] is False
    assert ask({**MAGENTO, DATABASE: 0, SETTINGS: 0}, changed=["Shop_New"])[0] is False


def test_no_hold_if_db_status_always_differs_but_the_schema_is_unchanged() -> None:
    assert ask({**MAGENTO, DATABASE: 2, SETTINGS: 0})[0] is False


def test_no_hold_if_the_active_release_reports_the_same_settings_change() -> None:
    assert ask({**MAGENTO, SETTINGS: 2}, serving=2)[0] is False
    assert ask({**MAGENTO, SETTINGS: 2}, serving=0)[0] is True


def test_holds_for_database_changes_and_names_the_modules() -> None:
    modules = [f"Shop_Module{number}" for number in range(7)]
    is_held, why = ask({**MAGENTO, DATABASE: 2}, changed=modules)
    assert is_held
    assert why == f"the database changes for {', '.join(modules[:5])} and 2 more"


def test_unexpected_exit_code_halts_the_deploy() -> None:
    with pytest.raises(ChangeHalted, match="exited with code 1"):
        ask({**MAGENTO, DATABASE: 1}, changed=["Shop_New"])


def test_first_release_is_not_checked() -> None:
    assert ask(MAGENTO, before=None) == (True, "this is the first release")


def test_explicit_hold_setting_skips_the_check() -> None:
    assert ask({}, hold="never")[0] is False
    assert ask({}, hold="always")[0] is True
    assert ask({"bin/ask": 2}, hold="bin/ask", before=None)[0] is True


def test_checks_magento_with_the_new_releases_modules() -> None:
    nodes = Asked({**MAGENTO, DATABASE: 0, SETTINGS: 0})
    DeploySteps(environment(), cast(Nodes, nodes), "me", lambda _node, _text: None).check_migrations(
        "shop-2", "auto", "shop-1"
    )
    assert all(list(command[6:8]) == ["--built", "app/etc/config.php"] for command in nodes.commands)
