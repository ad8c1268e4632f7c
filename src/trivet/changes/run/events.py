# SPDX-License-Identifier: GPL-3.0-or-later
"""Events that a running change sends to its listener."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, fields
from typing import Any, ClassVar


@dataclass(frozen=True, slots=True)
class Event(Mapping[str, Any]):
    """Base class of events. Also a mapping of its JSON data: ``event["event"]``, ``event.get("node")``."""

    kind: ClassVar[str]
    """The value of the ``event`` key in JSON."""

    def to_dict(self) -> dict[str, Any]:
        """Return the event as JSON data, omitting fields that are None."""
        values = {item.name: getattr(self, item.name) for item in fields(self)}
        return {"event": self.kind, **{name: value for name, value in values.items() if value is not None}}

    def __getitem__(self, key: str) -> Any:
        return self.to_dict()[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.to_dict())

    def __len__(self) -> int:
        return len(self.to_dict())


@dataclass(frozen=True, slots=True)
class RunStarted(Event):
    """A change has started or resumed.

    Attributes:
        journal: id of its journal.
        summary: a one-line description.
        plan: the plan, as JSON data.
    """

    kind: ClassVar[str] = "plan"
    journal: str
    summary: str
    plan: Mapping[str, Any] = field(default_factory=dict)

    def to_dict(self) -> dict[str, Any]:
        """Return the plan's keys and the journal id as JSON data."""
        return {"event": self.kind, **self.plan, "journal": self.journal}


@dataclass(frozen=True, slots=True)
class Replanned(Event):
    """The change deviates from the plan that was shown."""

    kind: ClassVar[str] = "replanned"
    reason: str


@dataclass(frozen=True, slots=True)
class StepStarted(Event):
    """A step has started. ``node`` is None if the step applies to all nodes of the change at once."""

    kind: ClassVar[str] = "step begins"
    step: str
    node: str | None = None


@dataclass(frozen=True, slots=True)
class StepEnded(Event):
    """A step has finished, after ``seconds`` of wall-clock time."""

    kind: ClassVar[str] = "step ends"
    step: str
    seconds: float
    node: str | None = None


@dataclass(frozen=True, slots=True)
class Progressed(Event):
    """A progress message from within a step."""

    kind: ClassVar[str] = "progress"
    node: str
    text: str


@dataclass(frozen=True, slots=True)
class LeaseEvent(Event):
    """The run is waiting for another run's lease to expire, or has taken it over."""

    kind: ClassVar[str] = "lease"
    text: str


@dataclass(frozen=True, slots=True)
class Noted(Event):
    """A notice for the operator that does not stop the change."""

    kind: ClassVar[str] = "note"
    text: str


@dataclass(frozen=True, slots=True)
class Logged(Event):
    """One line of log output, for example from a build."""

    kind: ClassVar[str] = "log"
    text: str


@dataclass(frozen=True, slots=True)
class Transferred(Event):
    """The bytes of a dump that a step has processed so far. The steps are ``dump``, ``check`` and ``load``."""

    kind: ClassVar[str] = "transferred"
    step: str
    count: int


@dataclass(frozen=True, slots=True)
class Reported(Event):
    """The report has been written to these two files."""

    kind: ClassVar[str] = "report"
    html: str
    json: str


@dataclass(frozen=True, slots=True)
class ProbeStarted(Event):
    """The probe has started sending requests.

    Attributes:
        rate: requests per second.
        contract: name of the workload.
        events: path of the probe's event file.
    """

    kind: ClassVar[str] = "probe"
    rate: float
    contract: str
    urls: tuple[str, ...]
    events: str


@dataclass(frozen=True, slots=True)
class ProbeProgress(Event):
    """The probe's running totals, sent after each step."""

    kind: ClassVar[str] = "live"
    requests: int
    failures: int
    p99_ms: int


Listener = Callable[[Event], None]


def ignore_event(event: Event) -> None:
    """Discard the event. This is the default listener."""


def log_to(listener: Listener) -> Callable[[str], None]:
    return lambda text: listener(Logged(text))


def lease_logger(listener: Listener) -> Callable[[str], None]:
    return lambda text: listener(LeaseEvent(text))


def progress_logger(listener: Listener) -> Callable[[str, str], None]:
    return lambda node, text: listener(Progressed(node, text))
