# SPDX-License-Identifier: GPL-3.0-or-later
"""Help shows no type for a flag, and converge prints no skipped task."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
import typer
from typer.testing import CliRunner

from trivet.cli.converge import RoleProgress
from trivet.cli.main import app
from trivet.cli.output import Output
from trivet.machines.ansible.playbook import PlaybookEvent


def commands(command, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], object]]:
    yield path, command
    for name, child in getattr(command, "commands", {}).items():
        yield from commands(child, (*path, name))


def test_no_flag_has_a_type() -> None:
    for path, command in commands(typer.main.get_command(app)):
        assert type(command).__module__ == "trivet.cli.parsing", path
        assert all("-y" in item.opts for item in command.params if "--yes" in item.opts), path
    for words in ([], ["deploy"], ["environment", "snapshot"], ["variable", "set"]):
        result = CliRunner().invoke(app, [*words, "--help"])
        assert "--help" in result.output and "<bool>" not in result.output


def test_converge_prints_a_task_once_it_has_a_result(capsys: pytest.CaptureFixture[str]) -> None:
    progress = RoleProgress(Output(json=False))
    for node, task, state in (
        ("", "Stop", "begins"),
        ("", "Start", "begins"),
        ("a", "Start", "ok"),
        ("b", "Start", "ok"),
    ):
        progress(PlaybookEvent(node, "rabbitmq", task, state, 0.0))
    assert [line.split(maxsplit=1)[1] for line in capsys.readouterr().err.splitlines()] == ["converge: rabbitmq: Start"]
