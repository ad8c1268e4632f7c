# SPDX-License-Identifier: GPL-3.0-or-later
"""Saves the logs of the labs in TRIVET_TEST_LABS below TRIVET_TEST_LOGS. ``bin/test`` sets both.

As a pytest plugin it runs when a test fails, before a fixture can remove the lab. As a program it runs when a part has
failed or was interrupted.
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
    """Write one file for each running machine into a folder of this name."""
    if not (labs := os.environ.get("TRIVET_TEST_LABS", "").split()):
        return
    folder = Path(os.environ["TRIVET_TEST_LOGS"], re.sub(r"[^\w.-]+", "-", name)[:120])
    try:
        machines = [
            item.name for item in instances.list_instances().values() if item.grid in labs and item.state == "Running"
        ]
    except TrivetError as error:
        print(f"cannot save the logs of {', '.join(labs)}: {error}")
        return
    for machine in machines:
        folder.mkdir(parents=True, exist_ok=True)
        with (folder / f"{machine}.log").open("wb") as file, suppress(subprocess.TimeoutExpired):
            command = ["incus", "exec", machine, "--", "sh", "-c", COMMAND]
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file, timeout=TIMEOUT_SECONDS)
    if machines:
        print(f"\nsaved the logs of {', '.join(machines)} in {folder}")


def pytest_exception_interact(node: pytest.Item | pytest.Collector) -> None:
    """Save the logs after each of the first failed tests."""
    if node.session.testsfailed <= MAX_FAILED_TESTS:
        save(node.name)


if __name__ == "__main__":
    save("end")
