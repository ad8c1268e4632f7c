# SPDX-License-Identifier: GPL-3.0-or-later
"""Deprecated commands and options still work, but the help does not list them."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from typing import Any
from unittest.mock import Mock

import pytest
import typer
from typer.testing import CliRunner

from trivet.cli import environment
from trivet.cli.main import app, create_app
from trivet.cli.parsing import DEPRECATED_OPTIONS
from trivet.model.deprecated_commands import DEPRECATED_COMMANDS

SPELLINGS = {**DEPRECATED_COMMANDS, "environment sleep": "environment pause", "environment wake": "environment resume"}


def find_command(path: list[str]) -> Any:
    """Load a command the way the entry point does."""
    command: Any = typer.main.get_command(create_app(path))
    for name in path:
        command = command.commands[name]
    return command


def functions(command: Any) -> object:
    if hasattr(command, "commands"):
        return {name: functions(child) for name, child in command.commands.items()}
    return inspect.unwrap(command.callback)


def run_help(path: list[str]) -> str:
    argv = [*path, "--help"]
    result = CliRunner().invoke(create_app(argv), argv)
    assert result.exit_code == 0, result.output
    return result.output


def listed_commands(path: list[str]) -> list[str]:
    return re.findall(r"(?m)^│ ([a-z][a-z-]*) ", run_help(path))


def walk(command: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    yield path, command
    for name, child in getattr(command, "commands", {}).items():
        yield from walk(child, f"{path} {name}".strip())


@pytest.mark.parametrize(("deprecated", "current"), SPELLINGS.items())
def test_deprecated_command_runs_the_current_one(deprecated: str, current: str) -> None:
    assert functions(find_command(deprecated.split())) == functions(find_command(current.split()))
    assert "Usage" in run_help(deprecated.split())


@pytest.mark.parametrize(("deprecated", "current"), SPELLINGS.items())
def test_help_lists_only_the_current_command(deprecated: str, current: str) -> None:
    def is_listed(command: str) -> bool:
        path = command.split()
        return all(name in listed_commands(path[:depth]) for depth, name in enumerate(path))

    assert is_listed(current) and not is_listed(deprecated)


def test_help_lists_at_most_41_top_level_commands() -> None:
    assert 0 < len(listed_commands([])) <= 41


@pytest.mark.parametrize(
    ("command", "method"), [("pause", "pause"), ("sleep", "pause"), ("resume", "resume"), ("wake", "resume")]
)
def test_pauses_and_resumes_a_branch(command: str, method: str, monkeypatch: pytest.MonkeyPatch) -> None:
    branch_class = Mock()
    monkeypatch.setattr(environment, "Branch", branch_class)
    assert CliRunner().invoke(environment.app, [command, "feature"]).exit_code == 0
    branch_class.assert_called_once_with("feature", "")
    getattr(branch_class.return_value, method).assert_called_once_with()


@pytest.mark.parametrize(
    ("command", "arguments", "option", "parameter", "value", "default"),
    [
        ("deploy", "shop {} pages", "--workload", "contract", "pages", None),
        ("test probe", "URL {}=pages", "--workload", "contract", "pages", "demo"),
        ("sync", "staging --from shop {}", "--no-sanitize", "uncleaned", True, False),
        ("lock run", "shop {} -- true", "--pause-repairs", "hands_off", True, False),
    ],
)
def test_deprecated_option_sets_the_same_parameter(
    command: str, arguments: str, option: str, parameter: str, value: object, default: object
) -> None:
    def parse(argv: list[str]) -> object:
        return find_command(command.split()).make_context(command, argv).params[parameter]

    for spelling in (option, DEPRECATED_OPTIONS[option]):
        assert parse(arguments.format(spelling).split()) == value
    assert parse(re.sub(r"\{}(.pages)?", "", arguments).split()) == default
    text = run_help(command.split())
    assert option in text and DEPRECATED_OPTIONS[option] not in text


def test_every_renamed_option_keeps_its_deprecated_name() -> None:
    for path, command in walk(typer.main.get_command(app)):
        visible = {name for parameter in command.params if not parameter.hidden for name in parameter.opts}
        hidden = {name for parameter in command.params if parameter.hidden for name in parameter.opts}
        assert hidden == {old for new, old in DEPRECATED_OPTIONS.items() if new in visible}, path
