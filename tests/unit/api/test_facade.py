# SPDX-License-Identifier: GPL-3.0-or-later
"""What the facade adds to the operations. The commands, which call it, are tested in tests/unit/surface."""

from __future__ import annotations

import ast
import importlib
import json
import shlex
from dataclasses import replace

import pytest
import typer

from tests.unit.environments import environment
from trivet import api
from trivet.api import Branch, Environment, Grid, Variables, _cli, types
from trivet.cli.main import app
from trivet.errors import RemoteError
from trivet.machines.remote import NodeCommand
from trivet.machines.remote.login import OUTPUT_MARKER
from trivet.paths import collection_root

FORMER_IMPORTS = {
    "backups": "LATEST Aim Backup Listing Proof Restore RestorePlan Wish create forget listed plan prove stop",
    "changes": "Change Kind Plan Rotations ScaleIn ScaleOut StepBegan StopRequest measured refuse reported run_owner",
    "chaos": "Row Scenario chosen run_chaos",
    "clean": "Selection Leftovers",
    "deploy": "Deploys DeployReport Source ready releases",
    "labs": "Lab LabStatus ensure_secrets",
    "probes": "ProbeReport ProbeSettings at_entrances",
    "renting": "Market Wish",
    "sync": "Rules cleaning_rules plan_sync sync",
    "verdict": "Finding State Verdict",
}


@pytest.mark.parametrize("module", [api, types, _cli])
def test_every_exported_name_exists(module):
    assert all(getattr(module, name) is not None for name in module.__all__)


@pytest.mark.parametrize(("module", "names"), FORMER_IMPORTS.items())
def test_former_submodules_can_be_imported(module, names):
    former = importlib.import_module(f"trivet.api.{module}")
    assert [name for name in names.split() if not hasattr(former, name)] == []
    assert not hasattr(former, "nonesuch")


def test_an_unknown_submodule_is_not_found():
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("trivet.api.nonesuch")


def test_the_example_is_short_and_uses_only_the_api():
    code = (collection_root() / "docs/examples/lab.py").read_text()
    modules = {node.module for node in ast.walk(ast.parse(code)) if isinstance(node, ast.ImportFrom)}
    assert modules == {"trivet.api", "trivet.api.types"} and len(code.splitlines()) <= 30


def test_the_inventory_is_read_again_after_a_change_even_if_it_failed(monkeypatch):
    def fail(*_arguments, **_options):
        raise RemoteError("halted")

    shop = Environment(environment())
    monkeypatch.setattr(api, "load_environment", lambda _path: replace(environment(), size="24"))
    monkeypatch.setattr("trivet.operations.load_test.reported", fail)
    assert shop.description.size == "6"
    with pytest.raises(RemoteError):
        shop.upscale("24")
    assert shop.description.size == "24"


def test_run_captures_both_streams(monkeypatch):
    command = NodeCommand(("sh", "-c", f"echo banner; echo '{OUTPUT_MARKER}'; echo out; echo problem >&2; exit 3"))
    monkeypatch.setattr(NodeCommand, "read", property(lambda self: replace(self, is_read=True)))
    monkeypatch.setattr("trivet.operations.application.login_command", lambda *_arguments, **_options: command)
    result = Environment(environment()).run(["id"], machine=True)
    assert (result.returncode, result.stdout, result.stderr) == (3, "out\n", "problem\n")


class RemoteGrid:
    """A fake SSH connection: records the arguments and the input, and runs a script."""

    def __init__(self, folder):
        self.script, self.argv, self.input = "", [], folder / "input"

    def prints(self, *documents):
        self.script = shlex.join(["printf", "%s\\n", *map(json.dumps, documents)])

    def command(self, _name, _project, argv, *, terminal):
        self.argv = list(argv)
        return NodeCommand(("sh", "-c", f"echo '{OUTPUT_MARKER}'; cat >{self.input}; {self.script}"))


@pytest.fixture
def remote(monkeypatch, tmp_path):
    grid = RemoteGrid(tmp_path)
    monkeypatch.setattr(NodeCommand, "read", property(lambda self: replace(self, is_read=True)))
    monkeypatch.setattr("trivet.operations.grid_proxy.grid_command", grid.command)
    return grid


def test_a_remote_action_streams_its_log_and_returns_its_result(remote):
    remote.prints({"event": "line", "text": "copying"}, {"event": "done", "branch": "offer"})
    events = []
    assert Branch("offer", "production").create(listener=events.append) == {"branch": "offer"}
    assert events == [types.Logged("copying")]


def test_a_remote_error_keeps_its_message_and_next_command(remote):
    remote.script = "printf 'error: no such branch\\n  next: trivet environment list\\n' >&2; exit 2"
    with pytest.raises(RemoteError, match="no such branch") as raised:
        Branch("offer", "production").info()
    assert raised.value.next_command == "trivet environment list"


def test_a_secret_is_not_sent_as_an_argument(remote):
    remote.prints({"changed": True})
    assert Variables("production:offer").set("env:KEY", "s3cret", sensitive=True)
    assert remote.input.read_text() == "s3cret" and "s3cret" not in remote.argv


BRANCH, GRID, VARIABLES = Branch("-offer", "production"), Grid("production"), Variables("production:offer")
CALLS = [
    *(getattr(BRANCH, name) for name in ("create", "info", "activate", "redeploy", "merge", "snapshots", "pause")),
    *(BRANCH.resume, BRANCH.deactivate, BRANCH.delete, VARIABLES.all),
    *(getattr(GRID, name) for name in ("environments", "resume_all", "webhook", "machines", "replicate")),
    lambda: BRANCH.push("main"),
    lambda: BRANCH.sync(code=True, data=True),
    lambda: BRANCH.create_snapshot("one"),
    lambda: BRANCH.restore_snapshot("one"),
    lambda: GRID.evacuate("grid-2", accept_data_loss=True),
    lambda: GRID.readmit("grid-2"),
    lambda: GRID.renew_certificate(retry=True),
    lambda: VARIABLES.get("A"),
    lambda: VARIABLES.set("A", "-1"),
    lambda: VARIABLES.delete("A"),
]


@pytest.mark.parametrize("call", CALLS)
def test_the_grid_machine_accepts_each_remote_command(remote, call):
    remote.script = "exit 2"
    with pytest.raises(RemoteError):
        call()
    command, arguments = typer.main.get_command(app), remote.argv
    while hasattr(command, "commands"):
        command, arguments = command.commands[arguments[0]], arguments[1:]
    assert command.make_context("trivet", arguments).args == []
