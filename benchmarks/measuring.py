# SPDX-License-Identifier: GPL-3.0-or-later
"""The rows of ``benchmarks/run``, and the timing of commands."""

from __future__ import annotations

import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass

from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until

HEALTHY_SECONDS = 600
GOOD_RATIO = 1.5
"""A duration that misses its goal is accepted within this multiple of its baseline."""


@dataclass(frozen=True)
class Row:
    what: str
    value: float
    goal: float
    baseline: float | None = None
    baseline_what: str = ""
    unit: str = "s"
    details: str = ""

    def __str__(self) -> str:
        ratio = (self.value / self.baseline if self.unit == "s" else self.value) if self.baseline else None
        is_close = ratio is not None and ratio <= GOOD_RATIO and self.unit == "s"
        result = "met" if self.value <= self.goal else "near the baseline" if is_close else "missed"
        baseline = [f"{self.baseline:.3g} s: {self.baseline_what}", f"{ratio:.2f}"] if ratio else ["", ""]
        cells = [self.what, f"{self.value:.2f} {self.unit}", f"{self.goal:g}", *baseline, result, self.details]
        return f"| {' | '.join(cells)} |"


def run(*command: object, **variables: str) -> str:
    result = subprocess.run(
        list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, env=os.environ | variables
    )
    if result.returncode != 0:
        sys.exit(f"error: {' '.join(map(str, command))} failed:\n{result.stdout[-4000:]}{result.stderr}")
    return result.stdout


def seconds(action: Callable[[], object], runs: int = 1) -> float:
    """Return the median duration."""
    durations = []
    for _ in range(runs):
        started = time.monotonic()
        action()
        durations.append(time.monotonic() - started)
    return statistics.median(durations)


def timed(*command: object, runs: int = 1, **variables: str) -> float:
    return seconds(lambda: run(*command, **variables), runs)


def wait_until_healthy(lab: LabState) -> None:
    command = ["trivet", "status", lab.name, "--fresh"]
    if not wait_until(lambda: subprocess.run(command, capture_output=True).returncode == 0, HEALTHY_SECONDS, 3):
        sys.exit(f"error: {lab.name} is not healthy\n  next: trivet status {lab.name}")
