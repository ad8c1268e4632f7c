# SPDX-License-Identifier: GPL-3.0-or-later
"""The workload interface: which requests the probe sends to an application, and how it checks the responses.

`trivet.probe.workloads` has one module per kind of application. The rest of the probe knows operations, request kinds
and orders only by the names that the workload gives them.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol, TypeVar

from trivet.probe.failures import ProbeError, RequestFailed
from trivet.probe.http import Endpoint, Response
from trivet.probe.report import WorkloadInfo

T = TypeVar("T")
OrderCallback = Callable[[int, str], None]
"""Called with the number and key of each acknowledged order."""


@dataclass(frozen=True, slots=True)
class Exchange:
    """One request and the checks for its response.

    `accept` raises RequestFailed for a wrong response. `failed` is called after any failure, to record what the request
    may have changed anyway.
    """

    kind: str
    method: str
    target: str
    accept: Callable[[Response], None]
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""
    failed: Callable[[], None] = lambda: None


class Session:
    """The state that one client keeps between requests."""

    def __init__(self) -> None:
        self.cookies: dict[str, str] = {}

    @property
    def ready(self) -> bool:
        """Whether the client can perform the journey's goal."""
        return False

    @property
    def steps(self) -> int:
        """The number of journey steps completed."""
        return 0

    def reset(self) -> None:
        """Discard all state, as if this were a new client."""
        self.cookies = {}

    def store_cookies(self, response: Response) -> None:
        for cookie in response.cookies:
            name, separator, value = cookie.partition(";")[0].partition("=")
            if separator:
                self.cookies[name.strip()] = value.strip()


@dataclass(frozen=True, slots=True)
class Journey:
    """Two related operations, such as filling a cart and placing the order.

    Attributes:
        step: advances a client toward the goal.
        goal: needs a `ready` client. If there is none, a step is sent instead, and the goal takes a later slot of
            either operation.
    """

    step: str
    goal: str


@dataclass(frozen=True, slots=True)
class AcknowledgedOrder:
    """An order that the application confirmed. `due` is its scheduled time, in seconds from the start of the run."""

    number: int
    key: str
    due: float
    phase: str
    url: str


@dataclass(slots=True)
class Ledger:
    """All orders of the run: the acknowledged ones by number, and the keys of the others."""

    acknowledged: dict[int, AcknowledgedOrder] = field(default_factory=dict)
    unacknowledged: set[str] = field(default_factory=set)

    @property
    def keys(self) -> set[str]:
        return {order.key for order in self.acknowledged.values()} | self.unacknowledged


@dataclass(frozen=True, slots=True)
class ListedOrder:
    number: int
    key: str


class Application(Protocol):
    """The application under test, as discovered at the start of a run."""

    ledger: Ledger

    @property
    def targets(self) -> int:
        """The number of products or pages that were discovered."""

    def new_session(self) -> Session:
        """Create the session of a new client."""

    def exchange(self, operation: str, session: Session, note_order: OrderCallback) -> Exchange:
        """Build a client's next request for an operation."""

    async def list_orders(self, endpoint: Endpoint) -> list[ListedOrder]:
        """List this run's orders on one node. Raise RequestFailed if the request fails or the response is invalid."""


@dataclass(frozen=True, slots=True)
class Discovery:
    """The parameters for discovering the application.

    Attributes:
        endpoints: the base URLs. The first at which the application is found is used.
        timeout: seconds allowed for each endpoint.
        seed: random seed, for a repeatable request sequence.
    """

    endpoints: Sequence[Endpoint]
    timeout: float
    seed: int


@dataclass(frozen=True, slots=True)
class Workload:
    """The requests to send to one kind of application.

    Attributes:
        described: the workload's description in reports.
        weights: the default mix, as a weight for each operation.
        find: discovers the application. Raises ProbeError if it is at none of the URLs.
        journey: the operations that depend on each other, if any.
        mixes: alternative weights, by their `--mix` name.
    """

    described: WorkloadInfo
    weights: Mapping[str, float]
    find: Callable[[Discovery], Awaitable[Application]]
    journey: Journey | None = None
    mixes: Mapping[str, Mapping[str, float]] = field(default_factory=dict)

    @property
    def name(self) -> str:
        """The name to pass to `--workload`."""
        return self.described.name


async def find_first(discovery: Discovery, find_at: Callable[[Endpoint], Awaitable[T]], hint: str) -> T:
    """Return the first successful result of `find_at` for the endpoints.

    Args:
        find_at: inspects one endpoint. Raises RequestFailed if the application is not there.
        hint: advice for the operator, added to the ProbeError that is raised if every endpoint fails.
    """
    errors = []
    for endpoint in discovery.endpoints:
        try:
            async with asyncio.timeout(discovery.timeout):
                return await find_at(endpoint)
        except TimeoutError:
            errors.append(f"{endpoint.url}: no response within {discovery.timeout:g} s")
        except RequestFailed as error:
            errors.append(f"{endpoint.url}: {error}")
    raise ProbeError(f"found no shop to probe: {'; '.join(errors)}. {hint}")
