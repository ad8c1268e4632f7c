# SPDX-License-Identifier: GPL-3.0-or-later
"""Print the events of a change and its probe, as text or JSON."""

from __future__ import annotations

from collections.abc import Callable

from trivet.api.types import (
    Event,
    LeaseEvent,
    Listener,
    Logged,
    Noted,
    ProbeProgress,
    ProbeStarted,
    Progressed,
    Replanned,
    Reported,
    RunStarted,
    StepEnded,
    StepStarted,
    Transferred,
)
from trivet.cli.output import Output
from trivet.model.labels import label


def format_event(event: Event) -> str:
    match event:
        case RunStarted():
            return f"{event.summary}; journal {event.journal}"
        case Replanned():
            return f"replanned: {event.reason}"
        case StepStarted():
            return f"{_node_prefix(event.node)}{label(event.step)} …"
        case StepEnded():
            return f"{_node_prefix(event.node)}{label(event.step)} done in {event.seconds:.1f} s"
        case Progressed():
            return f"{event.node}:   {event.text}"
        case ProbeStarted():
            load = f"{event.rate:g} requests/s of workload {event.contract}"
            return f"probe: {load} on {', '.join(event.urls)}; events in {event.events}"
        case ProbeProgress():
            return f"  probe: {event.requests} requests, {event.failures} failed, p99 {event.p99_ms} ms"
        case Transferred():
            return f"{event.step}: {event.count} bytes"
        case Reported():
            return f"report: {event.html}"
        case LeaseEvent() | Noted() | Logged():
            return event.text
    return event.kind


def event_listener(output: Output, describe: Callable[[Event], str] = format_event) -> Listener:
    """Return a listener that prints each event with all its fields as JSON, or as the line from ``describe``."""

    def print_event(event: Event) -> None:
        if output.json:
            values = event.to_dict()
            output.event(values.pop("event"), **values)
        else:
            output.event(event.kind, text=describe(event))

    return print_event


def log_listener(output: Output, kind: str) -> Listener:
    """Return a listener that prints each log line as an event of this kind."""
    return lambda event: output.event(kind, text=format_event(event))


def task_listener(output: Output, name: str) -> Listener:
    """Return a listener that prints each log line as progress of a named task."""
    return lambda event: output.task(name)(format_event(event))


def _node_prefix(node: str | None) -> str:
    return f"{node}: " if node else ""
