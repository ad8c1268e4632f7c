# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a change under the probe, to measure its effect on clients."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from typing import TypeVar

from trivet.changes.run.directories import probes_directory
from trivet.changes.run.events import Event, Listener, Noted, ProbeProgress, ProbeStarted, StepEnded, ignore_event
from trivet.changes.run.report import ReportWriter
from trivet.errors import TrivetError
from trivet.machines.remote import WebTunnels
from trivet.model import Environment
from trivet.probe import BackgroundProbe, LiveStats, ProbeReport, ProbeSettings, base_urls
from trivet.probe.settings import MAXIMUM_DURATION, MAXIMUM_IN_FLIGHT
from trivet.probe.workloads import DEFAULT

BEFORE_SECONDS = 30
AFTER_SECONDS = 10
REQUEST_TIMEOUT_SECONDS = 10.0
"""The request timeout during a change that does not hold requests."""
MIN_IN_FLIGHT = 500
"""The limit on concurrent requests. It is raised for longer timeouts."""

Result = TypeVar("Result")


def probe_settings_for(
    environment: Environment, rate: float, seconds: float, workload: str | None = None
) -> ProbeSettings:
    """Return probe settings for an environment's public addresses. The workload defaults to its application's."""
    return ProbeSettings(
        urls=base_urls(environment.public_addresses, environment.domain),
        rate=rate,
        duration=seconds,
        host=environment.domain,
        # The probe measures availability, and many environments use a self-signed certificate.
        insecure=True,
        contract=workload or environment.probe_contract or DEFAULT,
    )


def measured(
    environment: Environment,
    rate: float,
    work: Callable[[Listener], Result],
    *,
    contract: str | None = None,
    patience: float = REQUEST_TIMEOUT_SECONDS,
    before: float = BEFORE_SECONDS,
    listener: Listener = ignore_event,
    partial: Callable[[ProbeReport], None] = lambda report: None,
) -> tuple[ProbeReport, Result]:
    """Run ``work`` while the probe sends requests to the public addresses. Return the probe's report and the result.

    The probe's events are stored next to the journals.

    Args:
        rate: Requests per second.
        work: Sends its events to the listener that it is passed.
        contract: The workload; by default that of the environment's application, else ``demo``.
        patience: The request timeout in seconds. It must exceed the time for which the change holds requests.
        before: Seconds of baseline load before the work starts.
        listener: Receives the work's events, the probe's counts after each step, and the report's path.
        partial: Called with the probe's report if the work fails, before the error is raised.

    Raises:
        TrivetError: The work fails, there is no shop to probe, or a node's web server is unreachable over SSH.
    """
    tunnels = WebTunnels(environment)
    # The tunnels are needed at the end to verify orders, so check them before the change.
    tunnels.check()
    settings = replace(
        probe_settings_for(environment, rate, MAXIMUM_DURATION, contract),
        timeout=patience,
        max_in_flight=min(MAXIMUM_IN_FLIGHT, max(MIN_IN_FLIGHT, round(rate * patience))),
        verify_urls=tunnels.urls,
    )
    probe = BackgroundProbe(settings, probes_directory(environment.label) / f"{time.strftime('%Y%m%d-%H%M%S')}.jsonl")
    listener(ProbeStarted(rate, settings.contract, settings.urls, str(probe.events)))
    with _ProbeReportWriter(environment.label, listener, probe) as writer:
        probe.start()
        try:
            time.sleep(before)
            probe.mark("during")
            result = work(writer)
            probe.mark("after")
            time.sleep(AFTER_SECONDS)
        except BaseException:
            writer.figures = _partial_report(probe, listener)
            if writer.figures is not None:
                partial(writer.figures)
            raise
        writer.figures = _final_report(tunnels, probe, listener)
        return writer.figures, result


def reported(
    environment: Environment, work: Callable[[Listener], Result], *, listener: Listener = ignore_event
) -> Result:
    """Run a change without the probe, and write its report.

    Args:
        work: Sends its events to the listener that it is passed.
        listener: Receives the work's events and the report's path. If it is the listener that :func:`measured`
            passed, that function writes the report.
    """
    if isinstance(listener, ReportWriter):
        return work(listener)
    with ReportWriter(environment.label, listener) as writer:
        return work(writer)


def _final_report(tunnels: WebTunnels, probe: BackgroundProbe, listener: Listener) -> ProbeReport:
    """Stop the probe and return its report. If a node is unreachable, skip the verification of orders."""
    with ExitStack() as stack:
        try:
            stack.enter_context(tunnels)
        except TrivetError as error:
            listener(Noted(f"cannot verify the orders: {error.message}"))
            return probe.stop(hurry=True)
        return probe.stop()


def _partial_report(probe: BackgroundProbe, listener: Listener) -> ProbeReport | None:
    """Stop the probe after a failed change. Never raise TrivetError, which would hide the change's own error."""
    try:
        return probe.stop(hurry=True)
    except TrivetError as error:
        listener(Noted(f"cannot get the probe's report: {error.message}"))
        return None


class _ProbeReportWriter(ReportWriter):
    """A report writer that also emits the probe's counts after each step."""

    def __init__(self, label: str, listener: Listener, probe: BackgroundProbe) -> None:
        super().__init__(label, listener)
        self._probe = probe

    def __call__(self, event: Event) -> None:
        super().__call__(event)
        if isinstance(event, StepEnded):
            live: LiveStats = self._probe.live()
            self._listener(ProbeProgress(live.requests, live.failures, round(live.p99_ms)))
