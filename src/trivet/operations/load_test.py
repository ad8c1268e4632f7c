# SPDX-License-Identifier: GPL-3.0-or-later
"""A change with the probe beside it: what customers would have seen."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from typing import TypeVar

from trivet.changes.run.directories import probes_directory
from trivet.changes.run.events import Event, Listener, Noted, ProbeProgress, ProbeStarted, StepEnded, unheard
from trivet.changes.run.report import ReportWriter
from trivet.errors import TrivetError
from trivet.machines.remote import WebTunnels
from trivet.model import Environment
from trivet.probe import BackgroundProbe, LiveFigures, ProbeReport, ProbeSettings, entrances
from trivet.probe.settings import MAXIMUM_IN_FLIGHT
from trivet.probe.workloads import DEFAULT

BEFORE_SECONDS = 30
AFTER_SECONDS = 10
PATIENCE_SECONDS = 10.0
"""Beside a change that has no request wait for long."""
LEAST_IN_FLIGHT = 500
"""The bound of requests in flight; where requests may wait for longer it is higher."""
LONGEST_ROTATION_SECONDS = 3600

Result = TypeVar("Result")


def at_entrances(environment: Environment, rate: float, seconds: float, contract: str | None = None) -> ProbeSettings:
    """A load where an environment's customers come; by default with the contract that its application names."""
    return ProbeSettings(
        urls=entrances(environment.public_addresses, environment.domain),
        rate=rate,
        duration=seconds,
        host=environment.domain,
        # It measures whether customers are served; many a certificate here is Trivet's own.
        insecure=True,
        contract=contract or environment.probe_contract or DEFAULT,
    )


def measured(
    environment: Environment,
    rate: float,
    work: Callable[[Listener], Result],
    *,
    contract: str | None = None,
    patience: float = PATIENCE_SECONDS,
    before: float = BEFORE_SECONDS,
    listener: Listener = unheard,
    partial: Callable[[ProbeReport], None] = lambda report: None,
) -> tuple[ProbeReport, Result]:
    """Do some work while the probe asks where customers do; its events are kept beside the journals.

    Args:
        rate: requests per second.
        work: takes the listener that its events must go to.
        contract: what kind of application is asked; None: what the environment's application names, else the demo.
        patience: seconds after which a customer gives up; more than the change may have a request wait.
        before: seconds for which it asks before the work begins, to compare with.
        listener: takes the work's events, after each step what the probe saw, and at the end where the report is.
        partial: takes the probe's report when the work fails, before its error goes on.

    Raises:
        TrivetError: when the work fails, there is no shop to probe, or a node's web server is not reached by SSH.
    """
    tunnels = WebTunnels(environment)
    # They are wanted at the end: nobody is to learn after a change that there are none.
    tunnels.check()
    settings = replace(
        at_entrances(environment, rate, LONGEST_ROTATION_SECONDS, contract),
        timeout=patience,
        max_in_flight=min(MAXIMUM_IN_FLIGHT, max(LEAST_IN_FLIGHT, round(rate * patience))),
        verify_urls=tunnels.urls,
    )
    probe = BackgroundProbe(settings, probes_directory(environment.label) / f"{time.strftime('%Y%m%d-%H%M%S')}.jsonl")
    listener(ProbeStarted(rate, settings.contract, settings.urls, str(probe.events)))
    with _Measuring(environment.label, listener, probe) as writer:
        probe.start()
        try:
            time.sleep(before)
            probe.mark("during")
            result = work(writer)
            probe.mark("after")
            time.sleep(AFTER_SECONDS)
        except BaseException:
            writer.figures = _partial(probe, listener)
            if writer.figures is not None:
                partial(writer.figures)
            raise
        writer.figures = _whole(tunnels, probe, listener)
        return writer.figures, result


def reported(environment: Environment, work: Callable[[Listener], Result], *, listener: Listener = unheard) -> Result:
    """Do some work that is a change, without a probe, and leave its report.

    Args:
        work: takes the listener that its events must go to.
        listener: takes the work's events, and at the end where the report is; within :func:`measured`, the listener
            that it gave: then the report is that one's to write, with the figures.

    Raises:
        TrivetError: when the work fails.
    """
    if isinstance(listener, ReportWriter):
        return work(listener)
    with ReportWriter(environment.label, listener) as writer:
        return work(writer)


def _whole(tunnels: WebTunnels, probe: BackgroundProbe, listener: Listener) -> ProbeReport:
    """The figures. The load ends in any case; where a node is not reached, no order is looked up, and they say so."""
    with ExitStack() as opened:
        try:
            opened.enter_context(tunnels)
        except TrivetError as error:
            listener(Noted(f"no order is looked up: {error.message}"))
            return probe.stop(hurry=True)
        return probe.stop()


def _partial(probe: BackgroundProbe, listener: Listener) -> ProbeReport | None:
    """The figures until here; nothing of it may hide the error that is on its way to the operator."""
    try:
        return probe.stop(hurry=True)
    except TrivetError as error:
        listener(Noted(f"no whole report of the probe: {error.message}"))
        return None


class _Measuring(ReportWriter):
    """Tells after each step what the probe saw."""

    def __init__(self, label: str, listener: Listener, probe: BackgroundProbe) -> None:
        super().__init__(label, listener)
        self._probe = probe

    def __call__(self, event: Event) -> None:
        super().__call__(event)
        if isinstance(event, StepEnded):
            live: LiveFigures = self._probe.live()
            self._listener(ProbeProgress(live.requests, live.failures, round(live.p99_ms)))
