#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the time to the first page of a new branch environment, compared with a plain Incus copy and start.

    .venv/bin/python benchmarks/branch.py

Runs on this machine, as root. The parent is the demo shop with all its services, a 400 MiB database and 5,000 files.
Branches are created up to the limit of active environments; then all are paused, and one is resumed. Finally the parent
gets twenty times the data and one more branch, which needs 12 GiB of disk. Removes everything at the end. Prints JSON.
"""

from __future__ import annotations

import http.client
import json
import shutil
import tempfile
import threading
import time
from pathlib import Path

from trivet.branches.containers import APPLICATION, Containers
from trivet.branches.deploy import wait_for_services
from trivet.branches.images import SERVICE_SCRIPT
from trivet.branches.lifecycle import Integration
from trivet.branches.settings import MAX_ACTIVE, Settings
from trivet.changes.deploy.source import Source
from trivet.containers.shell import run
from trivet.node.specs.web import NGINX_PORT
from trivet.paths import shop_directory
from trivet.results import ResultKind, machine_info, save_results

PROJECT, MAIN, DATABASE = "bench", "main", "mysql"
ROWS = 1_000_000
"""A row has about 400 bytes."""
FILES = 5_000
TIMEOUT_SECONDS = 120.0
LARGE = 20
FILL = (
    "(id INT PRIMARY KEY, text CHAR(255) NOT NULL, more CHAR(96) NOT NULL) AS SELECT seq AS id,"
    f" REPEAT(MD5(seq), 7) AS text, REPEAT(MD5(-seq), 3) AS more FROM seq_1_to_{ROWS}"
)


def log(line: str) -> None:
    """Print a progress line."""
    print(f"{time.strftime('%H:%M:%S')} {line}", flush=True)


class Grid:
    """The environments of the benchmark."""

    def __init__(self, folder: Path) -> None:
        self.integration = Integration(folder, Settings(domain="bench.test", outbound=False))
        self._shop = folder / "shop"

    def answers(self, branch: str) -> bool:
        """Return whether an environment serves its home page."""
        environment = self.integration.registry.find(PROJECT, branch)
        if environment is None:
            return False
        connection = http.client.HTTPConnection(environment.address(1), NGINX_PORT.default, timeout=10)
        try:
            connection.request("GET", "/", headers={"Host": environment.host})
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def first_page(self, branch: str, began: float) -> float:
        """Wait for the home page, and return the seconds since ``began``."""
        while not self.answers(branch):
            assert time.monotonic() - began < TIMEOUT_SECONDS, f"{branch} is not responding"
            time.sleep(0.05)
        return time.monotonic() - began

    def main(self) -> None:
        """Create the parent environment and its data."""
        shutil.copytree(shop_directory(), self._shop, dirs_exist_ok=True)
        for file in (self._shop / ".magento.app.yaml", self._shop / ".magento" / "services.yaml"):
            file.write_text(file.read_text(encoding="utf-8").replace("disk: 2048", "disk: 16384"), encoding="utf-8")
        self.integration.push(PROJECT, MAIN, Source(self._shop), lambda line: None)
        self.fill(0)

    def fill(self, number: int) -> None:
        """Add a table and a directory of files to the parent."""
        containers = Containers(self.integration.registry.get(PROJECT, MAIN))
        containers.run_command(
            DATABASE, ["mariadb", "store", "--execute", f"CREATE TABLE ballast{number} {FILL}"], seconds=600
        )
        folder = f"/srv/shared/store/pub/media/ballast{number}"
        script = f"mkdir -p {folder}; head -c {FILES * 8192} /dev/urandom | split -a 3 -b 8192 - {folder}/"
        containers.run_command(APPLICATION, ["bash", "-ec", script], seconds=600)

    def branch(self, name: str) -> tuple[float, float]:
        """Create a branch. Return the seconds until its first page, and until its own release is active."""
        pages: list[float] = []
        began = time.monotonic()
        poller = threading.Thread(target=lambda: pages.append(self.first_page(name, began)))
        poller.start()
        self.integration.branch(PROJECT, name, MAIN, lambda line: None)
        total = time.monotonic() - began
        poller.join()
        return pages[0], total

    def bare(self) -> float:
        """Return the seconds that plain Incus takes to copy and start the parent's containers, without a network."""
        environment = self.integration.registry.get(PROJECT, MAIN)
        where = ["--project", environment.incus_project]
        names = list(Containers(environment).states())
        Containers(environment).snapshot()
        began = time.monotonic()
        try:
            for name in names:
                # Leave out the container's address, because there is no network.
                init = "" if name == APPLICATION else f"lxc.init.cmd = /usr/bin/tini -- {SERVICE_SCRIPT}"
                run(["incus", "copy", *where, f"{name}/branch", f"bare-{name}", "--config", f"raw.lxc={init}"])
                run(["incus", "config", "device", "remove", *where, f"bare-{name}", "eth0"])
            for name in names:
                run(["incus", "start", *where, f"bare-{name}"])
            return time.monotonic() - began
        finally:
            Containers(environment).drop_snapshot()
            for name in names:
                run(["incus", "delete", *where, "--force", f"bare-{name}"])

    def memory_mib(self) -> float:
        """Return the total memory of all containers in MiB, as Incus reports it."""
        used = 0.0
        for item in self.integration.registry.list(PROJECT):
            rows = json.loads(run(["incus", "list", "--project", item.incus_project, "--format", "json"]))
            used += sum(((row.get("state") or {}).get("memory") or {}).get("usage", 0) for row in rows)
        return used / 2**20

    def remove(self) -> None:
        """Remove all environments."""
        for item in self.integration.registry.list(PROJECT):
            self.integration.delete(PROJECT, item.branch)


def main() -> None:
    """Run the benchmark and print the results."""
    with tempfile.TemporaryDirectory(prefix="trivet-bench-") as folder:
        grid = Grid(Path(folder))
        try:
            log("creating the parent")
            grid.main()
            log("copying with plain Incus")
            bare = grid.bare()
            log("creating a branch")
            first, live = grid.branch("one")
            for number in range(2, MAX_ACTIVE):
                log(f"creating branch {number}")
                last_first, last_live = grid.branch(f"more-{number}")
            time.sleep(30)
            assert all(grid.answers(item.branch) for item in grid.integration.registry.list(PROJECT))
            active = grid.memory_mib()
            log("pausing all environments")
            for item in grid.integration.registry.list(PROJECT):
                grid.integration.idle_controller.pause(PROJECT, item.branch)
            paused = grid.memory_mib()
            began = time.monotonic()
            grid.integration.idle_controller.resume(PROJECT, "one")
            resume = grid.first_page("one", began)
            log(f"growing the data {LARGE}-fold")
            grid.integration.delete(PROJECT, "one")
            grid.integration.idle_controller.resume(PROJECT, MAIN)
            wait_for_services(Containers(parent := grid.integration.registry.get(PROJECT, MAIN)), parent)
            for number in range(1, LARGE):
                grid.fill(number)
            time.sleep(30)
            large_first, large_live = grid.branch("large")
        finally:
            grid.remove()
    figures = {
        "first_page_seconds": round(first, 2),
        "bare_seconds": round(bare, 2),
        "live_seconds": round(live, 2),
        "eighth_first_page_seconds": round(last_first, 2),
        "eighth_live_seconds": round(last_live, 2),
        "large_first_page_seconds": round(large_first, 2),
        "large_live_seconds": round(large_live, 2),
        "wake_seconds": round(resume, 2),
        "eight_active_mib": round(active),
        "asleep_mib": round(paused),
    }
    save_results(ResultKind.BRANCH, figures)
    print(json.dumps({"machine": machine_info(), **figures}, indent=2))


if __name__ == "__main__":
    main()
