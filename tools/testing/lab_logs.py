# SPDX-License-Identifier: GPL-3.0-or-later
"""Save the logs of the labs in TRIVET_TEST_LABS to TRIVET_TEST_LOGS. ``bin/test`` sets both variables.

As a pytest plugin, this runs when a test fails, before a fixture can remove the lab. As a script, it runs after a test
part fails or is interrupted.
"""

from __future__ import annotations

import os
import re
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from trivet.containers import instances
from trivet.errors import TrivetError

MAX_FAILED_TESTS = 3
TIMEOUT_SECONDS = 30
COMMAND = (
    "journalctl --no-pager --output=short-iso --lines=20000;"
    "find /var/log -type f -name '*.log' -size +0 -exec tail --verbose --lines=500 {} +"
)


def save(name: str) -> None:
    """Write one log file per running machine into the subdirectory ``name``."""
    if not (labs := os.environ.get("TRIVET_TEST_LABS", "").split()):
        return
    directory = Path(os.environ["TRIVET_TEST_LOGS"], re.sub(r"[^\w.-]+", "-", name)[:120])
    try:
        machines = [
            instance.name
            for instance in instances.list_instances().values()
            if instance.grid in labs and instance.state == "Running"
        ]
    except TrivetError as error:
        print(f"cannot save the logs of {', '.join(labs)}: {error}")
        return
    for machine in machines:
        directory.mkdir(parents=True, exist_ok=True)
        with (directory / f"{machine}.log").open("wb") as file, suppress(subprocess.TimeoutExpired):
            command = ["incus", "exec", machine, "--", "sh", "-c", COMMAND]
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file, timeout=TIMEOUT_SECONDS)
    if machines:
        print(f"\nsaved the logs of {', '.join(machines)} in {directory}")


def pytest_exception_interact(node: pytest.Item | pytest.Collector) -> None:
    """Save the logs after a failed test, up to ``MAX_FAILED_TESTS`` times."""
    if node.session.testsfailed <= MAX_FAILED_TESTS:
        save(node.name)


if __name__ == "__main__":
    save("end")
