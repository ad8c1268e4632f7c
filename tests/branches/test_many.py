# SPDX-License-Identifier: GPL-3.0-or-later
"""Unusual branch names, and killed, concurrent and repeated pushes."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.branches.conftest import DOMAIN, Grid, Notes, things, until
from trivet.branches.lifecycle import Integration
from trivet.branches.names import environment_id
from trivet.branches.settings import Settings
from trivet.branches.state import BranchEnvironment

PROJECT = "many"
NAMES = ("feature/UPPER/Ünö-日本", "production", "production-2", "x" * 200)


@pytest.fixture
def notes(grid: Grid, directory: Path, tmp_path: Path) -> Iterator[Notes]:
    environments = Notes(Integration(directory / "kept", Settings(domain=DOMAIN, outbound=False)), PROJECT, tmp_path)
    try:
        yield environments
    finally:
        environments.remove()


def test_unusual_names_get_separate_environments(notes: Notes) -> None:
    notes.push(NAMES[0], "first")
    for name in NAMES[1:]:
        notes.branch(name, NAMES[0])
    notes.push("production", "second")
    assert [notes.page(name) for name in NAMES] == ["first 1", "second 3", "first 2", "first 2"]
    hosts = {notes.get(name).host for name in NAMES}
    assert len(hosts) == len(NAMES) and all(host.isascii() and host == host.lower() for host in hosts)
    notes.integration.delete(PROJECT, "production")
    notes.branch("production", "production-2")
    assert [notes.page(name) for name in NAMES] == ["first 1", "first 3", "first 2", "first 2"]


PUSH = """
import sys
from pathlib import Path
from trivet.changes.deploy.source import Source
from trivet.branches.lifecycle import Integration
from trivet.branches.settings import Settings
integration = Integration(Path(sys.argv[1]), Settings(domain="branches.test", outbound=False))
integration.push("many", "main", Source(Path(sys.argv[2])), lambda line: print(line, flush=True))
"""


@pytest.mark.long
def test_killed_push_keeps_the_active_release(notes: Notes, directory: Path) -> None:
    notes.push("main", "zero")
    deploys, before = 1, "zero"
    phases = {
        "Validating configuration files": 0,
        "Building application": 0,
        "Preparing deployment": 0,
        "Executing deploy hook": 1,
        "Opening application": 1,
    }
    for number, (phase, hooks) in enumerate(phases.items()):
        text = f"killed {number}"
        command = [sys.executable, "-c", PUSH, str(directory / "kept"), str(notes.source(text))]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True) as push:
            assert push.stdout is not None
            assert any(phase in line for line in push.stdout), phase
            os.killpg(push.pid, signal.SIGKILL)
        # The last command sent to the container, the hook or the switch, still completes.
        allowed = {before, text} if phase == "Opening application" else {before}
        served = notes.page("main").rpartition(" ")
        assert served[0] in allowed, phase
        assert deploys <= int(served[2]) <= deploys + hooks, phase
        notes.push("main", f"after {number}")
        before, deploys = f"after {number}", int(notes.page("main").rpartition(" ")[2])
        assert notes.page("main").startswith(before)


def start_push(notes: Notes, pool: ThreadPoolExecutor, branch: str, text: str) -> Future[BranchEnvironment]:
    """Start a push, and wait until it is in its branch's queue."""
    folder, turns = notes.integration.registry.directory, f"{environment_id(PROJECT, branch)}.turn.*"
    before = set(folder.glob(turns))
    push = pool.submit(notes.push, branch, text)
    until(lambda: bool(set(folder.glob(turns)) - before) or push.done(), 60)
    return push


def push_at_once(notes: Notes, number: int, branches: int) -> None:
    """Push concurrently, and assert that each branch deploys all its pushes and ends with the last one."""
    texts: dict[str, list[str]] = {}
    pushes = []
    with ThreadPoolExecutor(max_workers=number) as pool:
        for count in range(number):
            branch, text = f"b{count % branches}", f"text {count}"
            pushes.append(start_push(notes, pool, branch, text))
            texts.setdefault(branch, []).append(text)
    assert [push.result().branch for push in pushes] == [f"b{count % branches}" for count in range(number)]
    wanted = {name: f"{pushed[-1]} {len(pushed)}" for name, pushed in texts.items()}
    assert {name: notes.page(name) for name in texts} == wanted


def test_concurrent_pushes_deploy_in_order(notes: Notes) -> None:
    before = things(notes.integration)
    push_at_once(notes, 4, 2)
    notes.remove()
    assert things(notes.integration) == before


@pytest.mark.long
def test_ten_concurrent_pushes_to_eight_branches_deploy_in_order(notes: Notes) -> None:
    before = things(notes.integration)
    push_at_once(notes, 10, 8)
    notes.remove()
    assert things(notes.integration) == before


@pytest.mark.piece(number=2)
@pytest.mark.long
def test_hundred_pushes_leak_no_resources(notes: Notes) -> None:
    nothing = things(notes.integration)
    notes.push("main", "text")
    before = things(notes.integration)
    for number in range(100):
        notes.push("main", f"text {number % 7}")
        assert notes.page("main") == f"text {number % 7} {number + 2}"
    after = things(notes.integration)
    assert {name: len(names) for name, names in after.items()} == {name: len(names) for name, names in before.items()}
    notes.remove()
    assert things(notes.integration) == nothing
