# SPDX-License-Identifier: GPL-3.0-or-later
"""The measurements of ``benchmarks/run`` that compare time and memory before and after the work has grown."""

from __future__ import annotations

import shutil
import statistics
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from measuring import Row, run, wait_until_healthy

from trivet.containers.machine import install_packages
from trivet.machines.lab import LabState
from trivet.paths import shop_directory

FILES, FILES_FACTOR, FILES_PER_DIRECTORY = 3000, 10, 10
WEB_NODES = 5
RUNS = 3

Costs = dict[str, tuple[float, float]]
"""The seconds and the MiB of the controller's largest process, by command."""


@contextmanager
def shop_copy() -> Iterator[Path]:
    install_packages(print, ("time",))
    with tempfile.TemporaryDirectory(prefix="trivet-bench-") as directory:
        yield shutil.copytree(shop_directory(), Path(directory, "shop"))


def add_files(shop: Path, count: int) -> None:
    for number in range(count):
        path = shop / "filler" / str(number // FILES_PER_DIRECTORY) / f"{number}.txt"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{number}\n" * 200)


def cost(*words: object) -> tuple[float, float]:
    with tempfile.NamedTemporaryFile("r") as report:
        run("/usr/bin/time", "--format=%e %M", f"--output={report.name}", "trivet", *words)
        seconds, kib = map(float, report.read().split())
    return seconds, kib / 1024


def measure_costs(lab: LabState, shop: Path) -> Costs:
    deploy = ("deploy", lab.name, shop, "--yes")
    run("trivet", "converge", lab.name)
    run("trivet", *deploy)
    wait_until_healthy(lab)
    commands = {
        "converge": ("converge", lab.name),
        "status": ("status", lab.name),
        "`status --fresh`": ("status", lab.name, "--fresh"),
        "deploy of one changed file": deploy,
    }
    costs = {}
    for what, words in commands.items():
        samples = []
        for _ in range(RUNS):
            (shop / "filler/0/0.txt").write_text(uuid.uuid4().hex)
            samples.append(cost(*words))
        seconds, mib = map(statistics.median, zip(*samples, strict=True))
        costs[what] = seconds, mib
    return costs


def compare(before: Costs, after: Costs, growth: str, factor: float) -> Iterator[Row]:
    """Yield the larger of the two ratios of each command."""
    for what, (seconds, mib) in before.items():
        more_seconds, more_mib = after[what]
        details = f"{seconds:.1f} to {more_seconds:.1f} s, {mib:.0f} to {more_mib:.0f} MiB"
        ratio = max(more_seconds / seconds, more_mib / mib)
        yield Row(f"{what}, with {growth}", ratio, round(factor, 2), unit="×", details=details)


def measure_scaling(lab: LabState) -> Iterator[Row]:
    with shop_copy() as shop:
        add_files(shop, FILES)
        before = measure_costs(lab, shop)
        run("trivet", "web", "scale-out", lab.name, "--web", WEB_NODES, "--yes")
        try:
            after = measure_costs(lab, shop)
        finally:
            run("trivet", "web", "scale-in", lab.name, "--web", WEB_NODES, "--yes")
        yield from compare(before, after, f"{WEB_NODES} web nodes more", 1 + WEB_NODES / len(lab.nodes))
        add_files(shop, FILES * FILES_FACTOR)
        growth = f"{FILES * FILES_FACTOR} files instead of {FILES}"
        yield from compare(before, measure_costs(lab, shop), growth, FILES_FACTOR)
