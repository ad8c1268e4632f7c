# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that ``bin/demo`` runs for the demo shop and for a user's Magento."""

from __future__ import annotations

import os
import time
from contextlib import closing
from pathlib import Path

from trivet.changes.deploy import Deploys, Source
from trivet.changes.rollout.change import Change
from trivet.changes.rollout.rotations import Rotations
from trivet.cli.change import show_times, stop_on_signals
from trivet.cli.deploy import show_times as show_deploy_times
from trivet.cli.output import Output
from trivet.cli.probe import ProbeOptions, live_progress, measure, show_probe_result
from trivet.cli.status import format_health
from trivet.errors import ChangeHalted
from trivet.model import Environment
from trivet.node.health.findings import State
from trivet.operations import probe
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS, build_and_plan
from trivet.operations.load_test import probe_settings_for
from trivet.operations.status import watch
from trivet.probe import ProbeReport

HEALTH_TIMEOUT_SECONDS = 300
TRIAL_FRACTIONS = (1.0, 1.0, 0.5, 0.25, 0.125)
"""The fraction of the requested rate for each trial."""
TRIAL_SECONDS, TRIAL_P95_MS = 9.0, 500.0


def resize(environment: Environment, size: str, output: Output, rate: float) -> ProbeReport:
    """Resize the nodes under load, and return the probe's report."""
    change = Change.resize(environment, size)
    with stop_on_signals(output) as stop:
        report, rollout = measure(
            environment,
            output,
            ProbeOptions(rate),
            lambda listener: Rotations(environment, listener, stop).apply(change),
        )
    show_times(output, rollout)
    show_probe_result(output, report)
    return report


def deploy_shop(environment: Environment, project: Path, output: Output, rate: float) -> ProbeReport:
    """Deploy a project under the probe, and return the probe's report."""
    with (
        Deploys(environment) as deploys,
        build_and_plan(
            environment, deploys, Source.named(str(project)), lambda line: output.event("log", text=line)
        ) as prepared,
        stop_on_signals(output, after_step=True) as stop,
    ):
        report, deployed = measure(
            environment,
            output,
            ProbeOptions(rate, patience=DEPLOY_TIMEOUT_SECONDS),
            lambda listener: deploys.bound(listener, stop).apply(prepared.plan, prepared.composed, prepared.release),
        )
    show_deploy_times(output, deployed)
    show_probe_result(output, report)
    return report


def find_sustainable_rate(environment: Environment, rate: float, output: Output, p95_ms: float = TRIAL_P95_MS) -> float:
    """Return a rate that the shop can sustain, or raise ChangeHalted.

    The first trial is repeated in case the caches were cold. Each further trial halves the rate.
    """
    for number, share in enumerate(TRIAL_FRACTIONS):
        if share < 1:
            busy = f"this machine is busy (load {os.getloadavg()[0]:.0f} on {os.cpu_count()} cores)"
            output.event("waiting", text=f"{busy}: trying {rate * share:.1f} requests/s")
        report, is_complete = probe.run(
            probe_settings_for(environment, rate * share, TRIAL_SECONDS), live_progress(output)
        )
        if not is_complete:
            raise KeyboardInterrupt
        if report.ok and report.total.latency_ms.p95 <= p95_ms:
            return rate * share
        if number == len(TRIAL_FRACTIONS) - 1:
            show_probe_result(output, report)
    raise ChangeHalted(
        f"the shop cannot sustain even {rate * TRIAL_FRACTIONS[-1]:.1f} requests/s; nothing was changed",
        f"stop other workloads on this machine, or see trivet status {environment.label}",
    )


def wait_healthy(environment: Environment, output: Output, *, show: bool = True) -> None:
    """Wait until the environment is healthy, and print its status. Raise ChangeHalted on timeout."""
    deadline = time.monotonic() + HEALTH_TIMEOUT_SECONDS
    with closing(watch(environment, 3)) as reports:
        for health in reports:
            if health.state == State.HEALTHY or time.monotonic() > deadline:
                break
            finding = next(f for f in health.findings if f.state != State.HEALTHY)
            output.event("waiting", text=f"waiting: {finding.node or 'cluster'}: {finding.service}: {finding.reason}")
    if not output.json and (show or health.state != State.HEALTHY):
        output.print(format_health(environment, health))
    if health.state != State.HEALTHY:
        raise ChangeHalted(
            f"{environment.name} is still unhealthy {HEALTH_TIMEOUT_SECONDS} s after the converge",
            f"trivet status {environment.label}",
        )
