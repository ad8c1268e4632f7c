# SPDX-License-Identifier: GPL-3.0-or-later
"""A fake lab that records every action, with a clock that advances only during sleeps."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import TracebackType
from typing import Self

from trivet.changes.run.events import Event
from trivet.chaos.dependencies import Dependencies, Timing
from trivet.chaos.record import FaultRecord
from trivet.chaos.scenario import FaultInjector, Targets
from trivet.chaos.timeline import DetectorEvent, HealthSample
from trivet.node.health.facts import ClusterFacts
from trivet.node.specs.service_spec import SettingValues
from trivet.probe import ProbeReport
from trivet.probe.report import Gap, Latency, Mark, Orders, RequestStats
from trivet.probe.workloads.demo import DEMO

NODES = ("lab-1", "lab-2", "lab-3")
URLS = {f"http://192.0.2.2{number}": f"lab-{number}" for number in (1, 2, 3)}
SICK = "broken: lab-2: web: no answer; next: systemctl status nginx"


@dataclass
class FakeClock:
    """Sleeps return immediately, after running the callbacks that were scheduled for that time."""

    now: float = 1_000_000.0
    planned: list[tuple[float, Callable[[], None]]] = field(default_factory=list)

    def time(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        ends = self.now + seconds
        for at, happens in sorted(self.planned, key=lambda item: item[0]):
            if self.now <= at < ends:
                self.planned.remove((at, happens))
                happens()
        self.now = ends


@dataclass
class FakeInjector:
    """A fake fault injector. Tests set ``broken``, which determines the lab's health."""

    clock: FakeClock
    done: list[str] = field(default_factory=list)
    broken: bool = False
    changes: list[tuple[float, bool]] = field(default_factory=list)
    nodes: tuple[str, ...] = NODES
    forgotten: int = 0
    table: str = "trivet_chaos_lab"
    bridge: str = "trivet9"
    terms: SettingValues = field(default_factory=SettingValues)

    def on(self, node: str, script: str, *, seconds: float = 60.0) -> str:
        self.done.append(f"{node}: {script}")
        # The output for a full disk and for a process killed by the OOM killer.
        return "dd: error writing: Disk quota exceeded\nFinished with result: signal\n"

    def host(self, command: Sequence[str], *, stdin: str | None = None) -> str:
        self.done.append(" ".join(command) + (f"\n{stdin}" if stdin else ""))
        return ""

    def allowed(self, command: Sequence[str]) -> bool:
        self.done.append(" ".join(command))
        return True

    def agents_forget(self) -> None:
        self.forgotten += 1

    def port(self, node: str) -> str:
        return f"veth-{node}"

    def hardware_address(self, node: str) -> str:
        return f"02:00:00:00:00:0{node[-1]}"

    def memory_mib(self, node: str) -> int:
        return 2048

    def limit_disk(self, node: str, room_mib: int | None) -> None:
        self.done.append(f"disk of {node}: {room_mib}")

    def power_off(self, nodes: Sequence[str]) -> None:
        self.done.append(f"off: {' '.join(nodes)}")

    def power_on(self, nodes: Sequence[str]) -> None:
        self.done.append(f"on: {' '.join(nodes)}")

    def set_broken(self, broken: bool) -> None:
        """Set the lab's health from now on."""
        self.broken = broken
        self.changes.append((self.clock.now, broken))

    def healthy_at(self, timestamp: float) -> bool:
        state = False
        for at, broken in self.changes:
            if at <= timestamp:
                state = broken
        return not state


class FakeObserver:
    """Produces an instantaneous health sample every two seconds."""

    def __init__(self, injector: FakeInjector) -> None:
        self._ground = injector
        self._since = injector.clock.now

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        pass

    def health_samples(self) -> list[HealthSample]:
        count = int((self._ground.clock.now - self._since) / 2) + 1
        moments = [self._since + 2 * number for number in range(count)]
        return [self._look(timestamp) for timestamp in moments]

    def _look(self, timestamp: float) -> HealthSample:
        healthy = self._ground.healthy_at(timestamp)
        return HealthSample(timestamp, timestamp, healthy, () if healthy else (SICK,))

    def detector_events(self) -> list[DetectorEvent]:
        return []

    def facts(self) -> ClusterFacts:
        return {}


@dataclass
class FakeLoad:
    """A load without failures."""

    clock: FakeClock
    first_order: int = 0
    places_orders: bool = True
    began: float = 0.0
    marks: list[Mark] = field(default_factory=list)
    ended: list[bool] = field(default_factory=list)

    def start(self) -> None:
        self.began = self.clock.now
        self.mark("before")

    def mark(self, phase: str) -> None:
        self.marks.append(Mark(phase, self.clock.now - self.began))

    def stop(self, *, hurry: bool = False) -> ProbeReport:
        self.ended.append(hurry)
        return report(marks=tuple(self.marks))

    def orders(self) -> list[float]:
        return [float(second) for second in range(self.first_order, int(self.clock.now - self.began))]


def request_stats(requests: int = 100, **kinds: int) -> RequestStats:
    """Build request statistics with failures by kind. Underscores in kinds become hyphens."""
    failed = {kind.replace("_", "-"): count for kind, count in kinds.items()}
    return RequestStats(requests, sum(failed.values()), failed, Latency())


def report(
    marks: Sequence[Mark] = (Mark("before", 0.0), Mark("during", 10.0)),
    kinds: dict[str, RequestStats] | None = None,
    gaps: dict[str, Gap] | None = None,
    orders: Orders | None = None,
) -> ProbeReport:
    """Build a probe report, by default without failures."""
    return ProbeReport(
        contract=DEMO.described,
        started="2026-11-24T08:00:00.000+00:00",
        seconds=60.0,
        rate=50.0,
        urls=tuple(URLS),
        total=request_stats(3000),
        kinds=kinds or {"home": request_stats(), "order": request_stats()},
        phases={"before": request_stats()},
        marks=tuple(marks),
        failures=(),
        longest_gap=max((gaps or {"": Gap(0.1, 5.0)}).values(), key=lambda gap: gap.seconds),
        gateway_gaps={url: Gap(0.2, 5.0) for url in URLS} | (gaps or {}),
        timeline=(),
        orders=orders or Orders(300, 300, 0, 0, 0, True, ()),
        served_by={},
        own_lag_ms=1.0,
        unfinished=0,
    )


@dataclass
class FakeLab:
    """A fake lab with all the dependencies of a suite."""

    directory: Path
    clock: FakeClock = field(default_factory=FakeClock)
    loads: list[FakeLoad] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)
    first_order: int = 0
    places_orders: bool = True
    homecomings: list[int] = field(default_factory=list)
    """The number of loads started before each time the gateway addresses were moved home."""

    def __post_init__(self) -> None:
        self.ground = FakeInjector(self.clock)
        self.record = FaultRecord(self.directory)
        self.parts = Dependencies(
            ground=self.ground,
            homes=URLS,
            eyes=lambda: FakeObserver(self.ground),
            load=self._load,
            record=self.record,
            come_home=self._come_home,
            clock=self.clock,
            pace=Timing(),
        )

    def _come_home(self) -> None:
        self.homecomings.append(len(self.loads))

    def _load(self, _name: str) -> FakeLoad:
        self.loads.append(FakeLoad(self.clock, self.first_order, self.places_orders))
        return self.loads[-1]

    def after(self, seconds: float, broken: bool) -> None:
        """Schedule a change of the lab's health."""
        self.clock.planned.append((self.clock.now + seconds, lambda: self.ground.set_broken(broken)))


def break_lab(injector: FaultInjector, _targets: Targets) -> None:
    """Make the lab unhealthy."""
    assert isinstance(injector, FakeInjector)
    injector.done.append("inject")
    injector.set_broken(True)


def repair_lab(injector: FaultInjector, _targets: Targets) -> None:
    """Make the lab healthy."""
    assert isinstance(injector, FakeInjector)
    injector.done.append("heal")
    injector.set_broken(False)
