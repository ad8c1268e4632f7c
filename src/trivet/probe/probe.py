# SPDX-License-Identifier: GPL-3.0-or-later
"""The open-loop probe: requests start on schedule, regardless of how long responses take."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import random
from collections.abc import Callable, Coroutine
from dataclasses import asdict

from trivet.probe.failures import FailureKind, ProbeError, RequestFailed
from trivet.probe.http import Endpoint
from trivet.probe.load import ClientPool
from trivet.probe.recorder import Recorder, RequestOutcome, milliseconds
from trivet.probe.report import Failure, Json, Orders, ProbeReport, Second
from trivet.probe.settings import ProbeSettings
from trivet.probe.verify import OrderVerifier
from trivet.probe.workload import AcknowledgedOrder, Application, Discovery
from trivet.probe.workloads import get_workload

Listener = Callable[[Json], None]

MAX_FAILURE_EVENTS = 10_000


class Probe:
    """One probe run in the caller's event loop. BackgroundProbe runs it in a separate process.

    `listener` receives JSON events: started, mark, live and second (once a second), failure (the first 10,000), order
    and report.
    """

    def __init__(self, settings: ProbeSettings, listener: Listener = lambda _event: None) -> None:
        self._settings = settings
        self._workload = get_workload(settings.contract)
        self._listener = listener
        self._recorder = Recorder(settings.urls, settings.phase, settings.timeout)
        self._operations = random.Random(settings.seed)
        self._slots = asyncio.Semaphore(settings.max_in_flight)
        self._in_flight: set[asyncio.Task[None]] = set()
        self._stopped = asyncio.Event()
        self._hurried = asyncio.Event()
        self._state = "starting"
        self._start = 0.0
        self._sent = 0
        self._lag = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._crash: BaseException | None = None

    def mark(self, phase: str) -> None:
        """Assign requests scheduled from now on to `phase`."""
        if not phase:
            raise ValueError("the phase name must not be empty")
        at = self._now()
        self._recorder.mark(phase, at)
        self._emit("mark", phase=phase, at=round(at, 3))

    def stop(self) -> None:
        """Stop the load. `run` then waits for in-flight requests, verifies the orders and returns."""
        self._stopped.set()

    def hurry(self) -> None:
        """Stop the load without waiting. The report shows what was left unverified."""
        self._stopped.set()
        self._hurried.set()

    async def run(self) -> ProbeReport:
        """Run for the configured duration or until `stop`.

        Raises:
            ProbeError: the workload's application was not found at any URL.
        """
        endpoints = [await self._resolve(url) for url in self._settings.urls]
        search = Discovery(endpoints, self._settings.timeout, self._settings.seed)
        application = self._application = await self._workload.find(search)
        pools = self._create_pools(endpoints, application)
        self._next_pool = itertools.cycle(pools)
        self._start = asyncio.get_running_loop().time()
        self._recorder.begin()
        self._state = "running"
        self._emit("started", time=self._recorder.started.isoformat(), targets=application.targets)
        ticker = asyncio.create_task(self._tick())
        try:
            self._launch_due()
            await self._stopped.wait()
            ended = await self._drain()
            self._emit_seconds(self._recorder.finish(ended))
            if self._crash is not None:
                raise ProbeError(f"the probe itself failed: {self._crash!r}") from self._crash
            self._state = "verifying"
            verifier = OrderVerifier(application, self._settings)
            await self._unless_hurried(verifier.run())
            self._count_lost(verifier)
        finally:
            self._cancel_timer()
            ticker.cancel()
            self._cancel_in_flight()
            for pool in pools:
                pool.close()
        self._state = "done"
        report = self._report(ended, verifier.orders())
        self._emit("report", report=report.to_json())
        return report

    async def _resolve(self, url: str) -> Endpoint:
        try:
            return await Endpoint.resolve(url, host=self._settings.host, insecure=self._settings.insecure)
        except OSError as error:
            raise ProbeError(f"cannot resolve the host name of {url}: {error}") from None

    def _create_pools(self, endpoints: list[Endpoint], application: Application) -> list[ClientPool]:
        modes = [(endpoint, keep_alive) for keep_alive in (True, False) for endpoint in endpoints]
        size = max(1, round(self._settings.clients / len(modes)))
        timeout = self._settings.connect_timeout
        return [
            ClientPool(endpoint, keep_alive, size, timeout, application.new_session, self._workload.journey)
            for endpoint, keep_alive in modes
        ]

    def _launch_due(self) -> None:
        """Start every request that is due, and set a timer for the next one."""
        loop = asyncio.get_running_loop()
        weights = self._settings.mix
        while self._sent < self._settings.total and not self._stopped.is_set():
            due = self._sent / self._settings.rate
            if due > self._now():
                self._timer = loop.call_at(self._start + due, self._launch_due)
                return
            self._lag = max(self._lag, self._now() - due)
            (operation,) = self._operations.choices(list(weights), list(weights.values()))
            task = loop.create_task(self._send_request(due, self._recorder.phase, operation, next(self._next_pool)))
            self._in_flight.add(task)
            task.add_done_callback(self._on_request_done)
            self._sent += 1
        self._stopped.set()

    def _on_request_done(self, task: asyncio.Task[None]) -> None:
        self._in_flight.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            # This is a bug in the probe, not in the application. It must not count as a successful request.
            self._crash = self._crash or error
            self.hurry()

    async def _send_request(self, due: float, phase: str, operation: str, pool: ClientPool) -> None:
        deadline = self._start + due + self._settings.timeout
        url = pool.endpoint.url
        # All requests have the same timeout and the semaphore is FIFO, so this wait also ends by the deadline.
        await self._slots.acquire()

        def note_order(number: int, key: str) -> None:
            order = AcknowledgedOrder(number, key, due, phase, url)
            self._application.ledger.acknowledged[number] = order
            self._emit("order", order=number, key=key, at=round(due, 3))

        client, assigned = pool.assign(operation)
        exchange = self._application.exchange(assigned, client.session, note_order)

        def count(kind: FailureKind | None = None, detail: str = "") -> None:
            outcome = RequestOutcome(exchange.kind, url, phase, due, self._now(), client.node, kind, detail)
            if (failure := self._recorder.add(outcome)) is not None:
                self._emit_failure(failure)

        try:
            await client.perform(exchange, deadline)
        except RequestFailed as error:
            count(error.kind, error.detail)
        else:
            count()
        finally:
            pool.release(client)
            self._slots.release()

    async def _drain(self) -> float:
        """Wait for in-flight requests. Return when the load stopped, in seconds from the start."""
        ended = self._now()
        self._cancel_timer()
        self._state = "draining"
        await self._unless_hurried(self._wait_for_in_flight())
        self._cancel_in_flight()
        # A cancelled checkout adds its key to the ledger as it ends, and the verifier needs that key.
        await self._wait_for_in_flight()
        return ended

    async def _wait_for_in_flight(self) -> None:
        while self._in_flight:
            await asyncio.wait(self._in_flight)

    def _cancel_in_flight(self) -> None:
        for task in self._in_flight:
            task.cancel()

    async def _unless_hurried(self, coroutine: Coroutine[None, None, None]) -> None:
        """Await a coroutine, cancelling it if `hurry` is called."""
        task, hurried = asyncio.create_task(coroutine), asyncio.create_task(self._hurried.wait())
        await asyncio.wait((task, hurried), return_when=asyncio.FIRST_COMPLETED)
        hurried.cancel()
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task

    def _count_lost(self, verifier: OrderVerifier) -> None:
        goal = self._workload.journey.goal if self._workload.journey else ""
        for order, kind, detail in verifier.losses():
            outcome = RequestOutcome(goal, order.url, order.phase, order.due, order.due, None, kind, detail)
            self._emit_failure(self._recorder.add_failure(outcome))

    def _report(self, ended: float, orders: Orders) -> ProbeReport:
        recorder = self._recorder
        return ProbeReport(
            contract=self._workload.described,
            started=recorder.started.isoformat(timespec="milliseconds"),
            seconds=round(ended, 3),
            rate=self._settings.rate,
            urls=self._settings.urls,
            total=recorder.total.figures(),
            kinds={kind: group.figures() for kind, group in recorder.kinds.items()},
            phases={phase: group.figures() for phase, group in recorder.phases.items()},
            marks=tuple(recorder.marks),
            failures=tuple(recorder.failures),
            longest_gap=recorder.gaps.longest_gap,
            gateway_gaps={url: tracker.longest_gap for url, tracker in recorder.gateway_gaps.items()},
            timeline=tuple(recorder.timeline),
            orders=orders if self._workload.described.orders else None,
            served_by=dict(recorder.served_by),
            own_lag_ms=milliseconds(self._lag),
            unfinished=self._sent - recorder.total.requests,
        )

    async def _tick(self) -> None:
        while True:
            await asyncio.sleep(1.0)
            self._emit_seconds(self._recorder.tick(self._now()))
            self._emit("live", **asdict(self._recorder.live(self._now(), len(self._in_flight), self._state)))

    def _now(self) -> float:
        """Return the seconds since the load started."""
        return asyncio.get_running_loop().time() - self._start if self._start else 0.0

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _emit_seconds(self, seconds: list[Second]) -> None:
        for second in seconds:
            self._emit("second", **asdict(second))

    def _emit_failure(self, failure: Failure) -> None:
        if self._recorder.total.failures.total() <= MAX_FAILURE_EVENTS:
            self._emit("failure", **asdict(failure))

    def _emit(self, event: str, **values: object) -> None:
        self._listener({"event": event, **values})
