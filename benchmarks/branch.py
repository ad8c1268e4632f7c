#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""A branch environment with its parent's data: seconds to its first page, beside Incus' own copy and start.

    .venv/bin/python benchmarks/branch.py

On this machine, as root. The parent is the demo shop with all its services, a database of 400 MiB and 5,000 files
beside it. Then as many are made as may be active, all are put to sleep, and one is woken. At last the parent gets
twenty times the data, and one more branch: that needs 12 GiB of disk. Everything is removed at the end. Prints JSON.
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
"""Of some 400 bytes."""
FILES = 5_000
PATIENCE_SECONDS = 120.0
LARGE = 20
FILL = (
    "(id INT PRIMARY KEY, text CHAR(255) NOT NULL, more CHAR(96) NOT NULL) AS SELECT seq AS id,"
    f" REPEAT(MD5(seq), 7) AS text, REPEAT(MD5(-seq), 3) AS more FROM seq_1_to_{ROWS}"
)


def say(line: str) -> None:
    """Progress."""
    print(f"{time.strftime('%H:%M:%S')} {line}", flush=True)


class Grid:
    """The environments of the benchmark."""

    def __init__(self, folder: Path) -> None:
        self.integration = Integration(folder, Settings(domain="bench.test", outbound=False))
        self._shop = folder / "shop"

    def answers(self, branch: str) -> bool:
        """Whether an environment answers its first page."""
        found = self.integration.registry.find(PROJECT, branch)
        if found is None:
            return False
        connection = http.client.HTTPConnection(found.address(1), NGINX_PORT.default, timeout=10)
        try:
            connection.request("GET", "/", headers={"Host": found.host})
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def first_page(self, branch: str, began: float) -> float:
        """Seconds from a moment to the first page."""
        while not self.answers(branch):
            assert time.monotonic() - began < PATIENCE_SECONDS, f"{branch} does not answer"
            time.sleep(0.05)
        return time.monotonic() - began

    def main(self) -> None:
        """Make the parent, with its data."""
        shutil.copytree(shop_directory(), self._shop, dirs_exist_ok=True)
        for file in (self._shop / ".magento.app.yaml", self._shop / ".magento" / "services.yaml"):
            file.write_text(file.read_text(encoding="utf-8").replace("disk: 2048", "disk: 16384"), encoding="utf-8")
        self.integration.push(PROJECT, MAIN, Source(self._shop), lambda line: None)
        self.fill(0)

    def fill(self, number: int) -> None:
        """Give the parent one more table and one more folder."""
        containers = Containers(self.integration.registry.get(PROJECT, MAIN))
        containers.run_command(
            DATABASE, ["mariadb", "store", "--execute", f"CREATE TABLE ballast{number} {FILL}"], seconds=600
        )
        folder = f"/srv/shared/store/pub/media/ballast{number}"
        script = f"mkdir -p {folder}; head -c {FILES * 8192} /dev/urandom | split -a 3 -b 8192 - {folder}/"
        containers.run_command(APPLICATION, ["bash", "-ec", script], seconds=600)

    def branch(self, name: str) -> tuple[float, float]:
        """Seconds to the first page of a new branch, and to its own release."""
        pages: list[float] = []
        began = time.monotonic()
        asking = threading.Thread(target=lambda: pages.append(self.first_page(name, began)))
        asking.start()
        self.integration.branch(PROJECT, name, MAIN, lambda line: None)
        whole = time.monotonic() - began
        asking.join()
        return pages[0], whole

    def bare(self) -> float:
        """Seconds of Incus alone: a copy of each container of the parent, and its start, without a network."""
        found = self.integration.registry.get(PROJECT, MAIN)
        where = ["--project", found.incus_project]
        names = list(Containers(found).states())
        Containers(found).snapshot()
        began = time.monotonic()
        try:
            for name in names:
                # Its own address is left out: there is no network.
                init = "" if name == APPLICATION else f"lxc.init.cmd = /usr/bin/tini -- {SERVICE_SCRIPT}"
                run(["incus", "copy", *where, f"{name}/branch", f"bare-{name}", "--config", f"raw.lxc={init}"])
                run(["incus", "config", "device", "remove", *where, f"bare-{name}", "eth0"])
            for name in names:
                run(["incus", "start", *where, f"bare-{name}"])
            return time.monotonic() - began
        finally:
            Containers(found).drop_snapshot()
            for name in names:
                run(["incus", "delete", *where, "--force", f"bare-{name}"])

    def memory_mib(self) -> float:
        """Memory of all containers together, in MiB, as Incus counts it."""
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
    """Run it."""
    with tempfile.TemporaryDirectory(prefix="trivet-bench-") as folder:
        grid = Grid(Path(folder))
        try:
            say("making the parent")
            grid.main()
            say("Incus alone")
            bare = grid.bare()
            say("a branch")
            first, live = grid.branch("one")
            for number in range(2, MAX_ACTIVE):
                say(f"branch {number}")
                last_first, last_live = grid.branch(f"more-{number}")
            time.sleep(30)
            assert all(grid.answers(item.branch) for item in grid.integration.registry.list(PROJECT))
            active = grid.memory_mib()
            say("all asleep")
            for item in grid.integration.registry.list(PROJECT):
                grid.integration.idle_controller.pause(PROJECT, item.branch)
            asleep = grid.memory_mib()
            began = time.monotonic()
            grid.integration.idle_controller.resume(PROJECT, "one")
            wake = grid.first_page("one", began)
            say(f"{LARGE} times the data")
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
        "wake_seconds": round(wake, 2),
        "eight_active_mib": round(active),
        "asleep_mib": round(asleep),
    }
    save_results(ResultKind.BRANCH, figures)
    print(json.dumps({"machine": machine_info(), **figures}, indent=2))


if __name__ == "__main__":
    main()
