#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure `git push`: of one changed file until all three nodes serve it, and of an unchanged tree until it exits.

    .venv/bin/python benchmarks/push.py [LAB]

LAB is a converged lab with a grid machine (`trivet lab up LAB --grid`), by default ``bench-push``. It is created if
missing, and kept. Pushes the demo shop, the last time while the probe runs. Prints JSON.
"""

from __future__ import annotations

import http.client
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from trivet.api import converge, measured
from trivet.machines.ansible import ensure_secrets, load_environment
from trivet.machines.lab import Lab, LabState
from trivet.paths import collection_root
from trivet.results import ResultKind, machine_info, save_results

RUNS = 5
RATE = 20
MARK = "pub/assets/push.txt"
STREAK = 5
"""Consecutive responses per address that must have the change, because its proxy may pick any node."""


class Shop:
    """A clone of the demo shop, in ``folder``, that can be pushed to the lab."""

    def __init__(self, folder: Path, lab: LabState) -> None:
        self._folder = folder
        self._lab = lab
        assert lab.builder is not None, f"{lab.name} has no grid machine: trivet lab up {lab.name} --grid"
        shutil.copytree(collection_root() / "demo" / "store", folder)
        self._git("init", "--quiet", "-b", "production")
        self._git("remote", "add", "lab", f"git@{lab.builder.address}:shop.git")
        self._commit("the shop")

    def change(self, text: str) -> None:
        """Commit one changed file."""
        (self._folder / MARK).write_text(text, encoding="utf-8")
        self._commit("one file")

    def change_nothing(self) -> None:
        """Commit the same tree."""
        self._commit("nothing", "--allow-empty")

    def push(self) -> subprocess.Popen[bytes]:
        """Start a push."""
        ssh = self._lab.ssh_key.parent
        words = f"ssh -i {ssh / 'push_ed25519'} -o UserKnownHostsFile={ssh / 'known_hosts'} -o IdentitiesOnly=yes"
        command = ["git", "push", "--quiet", "--force", "lab", "production"]
        return subprocess.Popen(command, cwd=self._folder, env={**os.environ, "GIT_SSH_COMMAND": words})

    def _commit(self, message: str, *more: str) -> None:
        self._git("add", "--all")
        self._git("-c", "user.name=bench", "-c", "user.email=bench@example.org", "commit", "-qm", message, *more)

    def _git(self, *words: str) -> None:
        subprocess.run(["git", *words], cwd=self._folder, check=True)


def answers(address: str, domain: str, text: str) -> bool:
    """Return whether an address serves the marker file with this text."""
    connection = http.client.HTTPConnection(address, timeout=5)
    try:
        connection.request("GET", "/" + MARK.removeprefix("pub/"), headers={"Host": domain})
        return connection.getresponse().read().decode() == text
    except OSError:
        return False
    finally:
        connection.close()


def live_seconds(lab: LabState, domain: str, text: str, began: float, push: subprocess.Popen[bytes]) -> float:
    """Return the seconds until every gateway address consistently serves the text. Exit if the push ends first."""
    ended = 0.0
    while True:
        now = time.monotonic()
        if all(answers(address, domain, text) for _ in range(STREAK) for address in lab.gateways):
            return now - began
        if push.poll() is not None:
            ended = ended or now
            if now - ended > 5:
                raise SystemExit(f"the push exited with {push.returncode}, but the change is not served")
        time.sleep(0.05)


def wait_for_success(push: subprocess.Popen[bytes]) -> None:
    """Wait for a push that must succeed."""
    if push.wait() != 0:
        raise SystemExit(f"the push exited with {push.returncode}")


@contextmanager
def ready(name: str) -> Iterator[tuple[LabState, str, Shop]]:
    """Yield the lab after one push of the demo shop, so that the build image exists."""
    Lab(name).up(load_environment("production"), grid=1)
    environment = load_environment(name)
    if ensure_secrets(environment):
        converge(load_environment(name))
    lab = LabState.load(name)
    with tempfile.TemporaryDirectory(prefix="trivet-bench-") as folder:
        shop = Shop(Path(folder) / "shop", lab)
        wait_for_success(shop.push())
        yield lab, environment.domain, shop


def main() -> None:
    """Run the benchmark and print the results."""
    changed, whole, unchanged = [], [], []
    name = sys.argv[1] if len(sys.argv) > 1 else "bench-push"
    with ready(name) as (lab, domain, shop):
        for number in range(RUNS):
            text = f"{number} at {time.time()}"
            shop.change(text)
            began = time.monotonic()
            push = shop.push()
            changed.append(live_seconds(lab, domain, text, began, push))
            wait_for_success(push)
            whole.append(time.monotonic() - began)
        for _ in range(RUNS):
            shop.change_nothing()
            began = time.monotonic()
            wait_for_success(shop.push())
            unchanged.append(time.monotonic() - began)
        shop.change("under load")
        report, _ = measured(load_environment(name), RATE, lambda _listener: wait_for_success(shop.push()))
    before, during = (report.phases[phase].latency_ms.p99 for phase in ("before", "during"))
    figures = {
        "runs": RUNS,
        "one_file_live_seconds": round(statistics.median(changed), 1),
        "one_file_live_worst_seconds": round(max(changed), 1),
        "one_file_push_seconds": round(statistics.median(whole), 1),
        "unchanged_push_seconds": round(statistics.median(unchanged), 1),
        "unchanged_push_worst_seconds": round(max(unchanged), 1),
        "p99_ratio": round(during / before, 2),
        "p99_before_ms": before,
        "requests": report.total.requests,
        "failed": report.total.failures,
        "load_average": os.getloadavg(),
    }
    save_results(ResultKind.PUSH, figures)
    print(json.dumps({"machine": machine_info(), **figures}, indent=2))


if __name__ == "__main__":
    main()
