# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the probe on its own."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from trivet.changes.report.summary import summarize_probe
from trivet.changes.run.events import Listener, Logged, ProbeProgress, ignore_event
from trivet.probe import BackgroundProbe, ProbeReport, ProbeSettings
from trivet.probe.capacity import Capacity, Step, ramp_up
from trivet.results import ResultKind, save_results

REPORT_SECONDS = 5


def run_probe(settings: ProbeSettings, *, listener: Listener = ignore_event) -> ProbeReport:
    """Send requests at a constant rate, and report what failed. Ctrl-C ends the load early."""
    report, _ = run(settings, listener)
    save_results(ResultKind.PROBE, summarize_probe(report))
    return report


def measure_capacity(
    settings: ProbeSettings,
    *,
    cores: float | None = None,
    listener: Listener = ignore_event,
    on_step: Callable[[Step], None] = lambda step: None,
) -> Capacity:
    """Raise the rate by a quarter until the p95 latency exceeds a second. The last step overloads the shop.

    Args:
        cores: The number of the shop's cores, for a result per core.
    """

    def run_step(step: ProbeSettings) -> ProbeReport | None:
        report, is_complete = run(step, listener)
        return report if is_complete else None

    return Capacity(ramp_up(settings, run_step, on_step), cores)


def run(settings: ProbeSettings, listener: Listener) -> tuple[ProbeReport, bool]:
    """Return the report, and False if Ctrl-C ended the load."""
    with tempfile.TemporaryDirectory() as directory:
        probe = BackgroundProbe(settings, Path(directory) / "events.jsonl")
        probe.start()
        try:
            while probe.running:
                time.sleep(REPORT_SECONDS)
                live = probe.live()
                listener(ProbeProgress(live.requests, live.failures, round(live.p99_ms)))
        except KeyboardInterrupt:
            listener(Logged("stopping the load; the report follows"))
            return probe.stop(), False
        return probe.stop(), True
