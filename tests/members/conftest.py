# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab with three grid machines and a small application: `pytest tests/members`.

The lab is the one that TRIVET_MEMBERS_LAB names, by default ``members``; it is created if missing.
"""

from __future__ import annotations

import http.client
import json
import os
import re
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from tests.failures.commands import incus, trivet
from tests.push.clones import Clone
from trivet.machines.lab import LabState
from trivet.node.specs.web import NGINX_PORT
from trivet.paths import collection_root, labs_directory

SECONDS = 900


class Site:
    """A grid with environments of a small application, whose page shows a text and the number of deploys."""

    def __init__(self, clone: Clone) -> None:
        assert clone.lab.builder is not None
        self.clone = clone
        self.first = clone.lab.builder.name
        self.machines = [node.name for node in clone.lab.grid_machines]

    def trivet(self, *words: str, code: int = 0, seconds: float = SECONDS) -> str:
        """Run ``trivet`` as root on the first machine, and return its output."""
        command = ["incus", "exec", self.first, "--", "trivet", *words]
        result = subprocess.run(
            command, capture_output=True, text=True, timeout=seconds, stdin=subprocess.DEVNULL, check=False
        )
        assert result.returncode == code, result.stdout + result.stderr
        return result.stdout + result.stderr

    def push(self, branch: str, text: str) -> str:
        """Push a text to a branch, and return the output."""
        (self.clone.folder / "pub" / "text.txt").write_text(text, encoding="utf-8")
        self.clone.git("checkout", "--quiet", "-B", branch)
        self.clone.commit()
        code, output = self.clone.push(branch)
        assert code == 0, output
        return output

    def info(self, branch: str) -> dict[str, Any]:
        """Return the details of an environment."""
        details: dict[str, Any] = json.loads(self.trivet("environment", "info", branch, "--json"))
        return details

    def machine(self, branch: str) -> str:
        """Return the machine that hosts an environment."""
        return str(self.info(branch)["machine"])

    def states(self) -> dict[str, str]:
        """Return the state of each machine."""
        machines = json.loads(self.trivet("grid", "list", "--json"))["machines"]
        return {item["name"]: item["state"] for item in machines}

    def page(self, host: str) -> str:
        """Request a host's page through the router. Return its text, or the status if that is not 200."""
        connection = http.client.HTTPConnection(self.clone.address, timeout=30)
        try:
            connection.request("GET", "/", headers={"Host": host})
            answer = connection.getresponse()
            text = answer.read().decode().strip()
            return text if answer.status == 200 else str(answer.status)
        finally:
            connection.close()

    def inside(self, branch: str, script: str) -> str:
        """Run a script in a branch's application, and return its output."""
        return self.trivet("environment", "ssh", branch, "--", "sh", "-c", script)

    def reaches(self, branch: str, address: str, port: int) -> bool:
        """Return whether a branch's application can connect to an address."""
        script = f"timeout 3 bash -c 'echo >/dev/tcp/{address}/{port}' && echo reached || echo refused"
        return "reached" in self.inside(branch, script)

    def reaches_page(self, machine: str, branch: str) -> bool:
        """Return whether a machine can connect to a branch's application."""
        address = re.sub(r"^http://(.*):\d+/$", r"\1", self.info(branch)["url"])
        script = f"timeout 3 bash -c 'echo >/dev/tcp/{address}/{NGINX_PORT.default}' && echo reached || echo refused"
        return "reached" in incus("exec", machine, "--", "sh", "-c", script)

    def incus(self, machine: str, *words: str) -> str:
        """Run ``incus`` on a machine, and return its output."""
        return incus("exec", machine, "--", "incus", *words)

    @contextmanager
    def memory_taken(self, machine: str, leave_mib: int) -> Iterator[None]:
        """Occupy all but ``leave_mib`` of a machine's free memory."""
        machines = json.loads(self.trivet("grid", "list", "--json"))["machines"]
        free = next(item["free_mib"] for item in machines if item["name"] == machine)
        script = f"x = bytearray({free - leave_mib} * 2**20); x[::4096] = b'1' * len(x[::4096]); input()"
        with subprocess.Popen(
            ["incus", "exec", machine, "--", "python3", "-c", f"{script}"], stdin=subprocess.PIPE
        ) as process:
            try:
                until(
                    lambda: (
                        json.loads(self.trivet("grid", "list", "--json"))["machines"][self.machines.index(machine)][
                            "free_mib"
                        ]
                        < leave_mib + 200
                    ),
                    60,
                )
                yield
            finally:
                process.communicate(b"\n", timeout=60)


def until(happened: Callable[[], bool], seconds: float) -> None:
    """Wait for a condition. Fail on timeout."""
    end = time.monotonic() + seconds
    while not happened():
        assert time.monotonic() < end, "timed out waiting for the condition"
        time.sleep(0.5)


@pytest.fixture(scope="session")
def lab() -> LabState:
    """The converged lab, with branch environments enabled."""
    name = os.environ.get("TRIVET_MEMBERS_LAB", "members")
    if not (labs_directory() / name).is_dir():
        trivet("lab", "up", name, "--like", "integration", "--grid-machines", "3", timeout=1800)
    projects = LabState.load(name).inventory / "group_vars" / "all" / "projects.yml"
    projects.write_text(projects.read_text().replace("integration: false", "integration: true"), encoding="utf-8")
    trivet("converge", name, timeout=1800)
    return LabState.load(name)


@pytest.fixture(scope="session")
def site(lab: LabState, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """The grid, with an environment of the branch ``main``."""
    folder = tmp_path_factory.mktemp("members") / "note"
    shutil.copytree(collection_root() / "tests" / "applications" / "note", folder)
    grid = Site(clone := Clone(lab, folder))
    clone.git("init", "--quiet", "-b", "main")
    grid.push("main", "first")
    yield grid
    for item in json.loads(grid.trivet("environment", "list", "--json"))["environments"]:
        grid.trivet("environment", "delete", f"{item['project']}:{item['branch']}", "--yes")
