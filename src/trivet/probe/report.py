# SPDX-License-Identifier: GPL-3.0-or-later
"""The probe's report, and its conversion to and from JSON."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any, Self

Json = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Latency:
    """Latencies of successful requests in milliseconds, from their scheduled start; 0 if there were none."""

    p50: float = 0.0
    p90: float = 0.0
    p99: float = 0.0
    maximum: float = 0.0
    p95: float = 0.0


@dataclass(frozen=True, slots=True)
class RequestStats:
    """Counts and latencies for one group of requests."""

    requests: int
    failures: int
    failures_by_kind: dict[str, int]
    latency_ms: Latency
    last_failure_at: float | None = None
    """The scheduled start of the last failed request, in seconds from the start of the run."""

    @classmethod
    def from_json(cls, data: Json) -> Self:
        return cls(**{**data, "latency_ms": Latency(**data["latency_ms"])})


@dataclass(frozen=True, slots=True)
class Failure:
    """One failed request; `at` is its scheduled start in seconds from the start of the run."""

    at: float
    time: str
    request: str
    url: str
    kind: str
    detail: str
    node: str | None
    phase: str


@dataclass(frozen=True, slots=True)
class Gap:
    """The longest time without a successful response. It started `since` seconds into the run."""

    seconds: float
    since: float


@dataclass(frozen=True, slots=True)
class Second:
    """Statistics for the requests scheduled in one second of the run."""

    second: int
    phase: str
    requests: int
    failures: int
    p50_ms: float
    p99_ms: float


@dataclass(frozen=True, slots=True)
class Mark:
    """The start of a phase, in seconds from the start of the run."""

    phase: str
    at: float


@dataclass(frozen=True, slots=True)
class WorkloadInfo:
    """The description of a run's workload.

    Attributes:
        mix: a summary of its requests.
        writes: the request kinds that change data.
        orders: the plural noun for the records that are verified on each node afterwards; None if there are none.
    """

    name: str
    mix: str
    writes: tuple[str, ...]
    orders: str | None

    @classmethod
    def from_json(cls, data: Json) -> Self:
        return cls(**{**data, "writes": tuple(data["writes"])})


@dataclass(frozen=True, slots=True)
class NodeOrders:
    """The result of verifying the orders at one URL. `error` is set if the query failed."""

    url: str
    found: int
    missing: tuple[int, ...]
    duplicates: tuple[int, ...]
    error: str | None


@dataclass(frozen=True, slots=True)
class Orders:
    """The result of verifying the acknowledged orders on every node.

    Attributes:
        found: orders that exist exactly once on every node.
        missing: orders that are absent from at least one node.
        duplicates: keys that produced more than one order.
        unacknowledged: order requests without a successful response.
        verified: whether every node could be queried.
    """

    acknowledged: int
    found: int
    missing: int
    duplicates: int
    unacknowledged: int
    verified: bool
    nodes: tuple[NodeOrders, ...]

    @property
    def all_found(self) -> bool:
        """Whether every node was queried and has every acknowledged order exactly once."""
        return self.verified and self.found == self.acknowledged

    @classmethod
    def from_json(cls, data: Json) -> Self:
        nodes = tuple(
            NodeOrders(**{**node, "missing": tuple(node["missing"]), "duplicates": tuple(node["duplicates"])})
            for node in data["nodes"]
        )
        return cls(**{**data, "nodes": nodes})


@dataclass(frozen=True, slots=True)
class ProbeReport:
    """The results of a probe run.

    Attributes:
        served_by: the number of responses for each X-Node value.
        own_lag_ms: the longest delay with which the probe started a request. Latencies below it reflect the probe's
            machine more than the shop.
        unfinished: requests that were still in flight when the run was aborted.
    """

    contract: WorkloadInfo
    started: str
    seconds: float
    rate: float
    urls: tuple[str, ...]
    total: RequestStats
    kinds: dict[str, RequestStats]
    phases: dict[str, RequestStats]
    marks: tuple[Mark, ...]
    failures: tuple[Failure, ...]
    longest_gap: Gap
    gateway_gaps: dict[str, Gap]
    timeline: tuple[Second, ...]
    orders: Orders | None
    """None if the workload places no orders."""
    served_by: dict[str, int]
    own_lag_ms: float
    unfinished: int

    @property
    def ok(self) -> bool:
        """Whether no request failed and every acknowledged order exists exactly once on every node."""
        complete = not self.total.failures and not self.unfinished
        return complete and (self.orders is None or self.orders.all_found)

    def to_json(self) -> Json:
        """Return the fields as JSON data, plus `ok`."""
        return {"ok": self.ok, **asdict(self)}

    @classmethod
    def from_json(cls, data: Json) -> Self:
        """Parse the output of `to_json`."""
        values = {name: value for name, value in data.items() if name != "ok"}
        return cls(
            **{
                **values,
                "contract": WorkloadInfo.from_json(data["contract"]),
                "urls": tuple(data["urls"]),
                "total": RequestStats.from_json(data["total"]),
                "kinds": {name: RequestStats.from_json(value) for name, value in data["kinds"].items()},
                "phases": {name: RequestStats.from_json(value) for name, value in data["phases"].items()},
                "marks": tuple(Mark(**value) for value in data["marks"]),
                "failures": tuple(Failure(**value) for value in data["failures"]),
                "longest_gap": Gap(**data["longest_gap"]),
                "gateway_gaps": {url: Gap(**value) for url, value in data["gateway_gaps"].items()},
                "timeline": tuple(Second(**value) for value in data["timeline"]),
                "orders": None if data["orders"] is None else Orders.from_json(data["orders"]),
            }
        )


@dataclass(frozen=True, slots=True)
class LiveStats:
    """Current statistics for a progress display. `p99_ms` covers the last second."""

    seconds: float = 0.0
    requests: int = 0
    failures: int = 0
    in_flight: int = 0
    p99_ms: float = 0.0
    phase: str = ""
    state: str = "starting"
    """starting, running, draining, verifying or done."""
