# SPDX-License-Identifier: GPL-3.0-or-later
"""Run an external program, such as a backup, under the lease so that no change overlaps with it."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Callable, Sequence

from trivet.changes.run.lease import HeldLease
from trivet.changes.run.tracked_run import track_run
from trivet.containers.shell import EXIT_WITH_PARENT
from trivet.errors import InputError, LeaseHeld
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.health.facts import LeaseMode

LEASE_CHECK_SECONDS = 2.0
TERMINATE_TIMEOUT_SECONDS = 30.0


def run_exclusively(
    environment: Environment,
    command: Sequence[str],
    purpose: str,
    *,
    hands_off: bool = False,
    tell: Callable[[str], None] = lambda text: None,
) -> int:
    """Run a local program while no change can start, and return its exit code.

    Args:
        command: The program and its arguments.
        purpose: Shown to an operator whose change is refused in the meantime.
        hands_off: Also pause the agents' repairs, for a program that works on the nodes.
        tell: Called with a message if the program is stopped because the lease was lost.

    Raises:
        InputError: The program does not exist.
        LeaseHeld: Another run holds the lease, or it could not be renewed. In that case the program gets SIGTERM,
            and SIGKILL after 30 s.
    """
    for program in (command[0], EXIT_WITH_PARENT[0]):
        if shutil.which(program) is None:
            raise InputError(f"cannot run {program}: command not found")
    mode = LeaseMode.HANDS_OFF if hands_off else LeaseMode.NO_CHANGE
    with Nodes(environment) as nodes, track_run(nodes, "exclusive", purpose, mode=mode) as run:
        code = _run(command, run.lease, tell)
        run.result = {"program": command[0], "exit_code": code}
        run.failure = f"{command[0]} exited with code {code}" if code else ""
        return code


def _run(command: Sequence[str], lease: HeldLease, log: Callable[[str], None]) -> int:
    process = subprocess.Popen([*EXIT_WITH_PARENT, *command])
    try:
        while True:
            try:
                return process.wait(timeout=LEASE_CHECK_SECONDS)
            except subprocess.TimeoutExpired:
                lease.check()
    except LeaseHeld:
        log(f"lost the lease: terminating {command[0]}")
        raise
    finally:
        _terminate(process)


def _terminate(process: subprocess.Popen[bytes]) -> None:
    if process.poll() is not None:
        return
    process.terminate()
    try:
        process.wait(timeout=TERMINATE_TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
