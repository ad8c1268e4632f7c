# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet test probe``: measure the availability of a shop."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Annotated, TypeVar

import typer

from trivet import model
from trivet.api import Environment, measure_capacity, measured, reported, run_probe
from trivet.api._cli import CONTRACTS, DEFAULT_CONTRACT, PAGES, REQUEST_TIMEOUT_SECONDS, get_workload, resolve_mix
from trivet.api.types import Capacity, CapacityStep, Event, Listener, ProbeProgress, ProbeReport, ProbeSettings
from trivet.cli.arguments import Json
from trivet.cli.output import FAILED, Output
from trivet.cli.progress import event_listener, format_event
from trivet.errors import InputError

ProbeRate = Annotated[
    float,
    typer.Option(
        "--probe",
        metavar="RATE",
        help="Send RATE requests/s during the change. May place real orders.",
    ),
]
ProbeWorkload = Annotated[
    str | None,
    typer.Option(
        "--workload",
        metavar="NAME",
        help=f"Probe workload: {', '.join(CONTRACTS)}. Only `pages` is read-only.",
    ),
]


@dataclass(frozen=True, slots=True)
class ProbeOptions:
    """Settings of the probe that runs during a change.

    Attributes:
        rate: Requests per second; 0 disables the probe.
        contract: The workload; None selects that of the environment's application.
        patience: Request timeout in seconds.
    """

    rate: float = 0.0
    contract: str | None = None
    patience: float = REQUEST_TIMEOUT_SECONDS

    def __post_init__(self) -> None:
        if self.contract is not None:
            get_workload(self.contract)

    def __bool__(self) -> bool:
        return bool(self.rate)

    def with_order_warning(self, environment: Environment, question: str) -> str:
        """Return the confirmation prompt, with a warning if the probe will place orders."""
        if not self or (self.contract or environment.description.probe_contract) == PAGES.name:
            return question
        warning = f"The probe will place real orders in {environment.name}; --workload pages is read-only."
        return f"{warning}\n{question}"


NO_PROBE = ProbeOptions()
Result = TypeVar("Result")


def probe(
    urls: Annotated[list[str], typer.Argument(metavar="URL…", help="Base URLs, used round-robin.")],
    rate: Annotated[float, typer.Option(help="Total requests per second.")] = 50.0,
    duration: Annotated[float, typer.Option(help="Duration in seconds.")] = 60.0,
    verify: Annotated[str, typer.Option(metavar="URL,…", help="Where to verify orders. Default: URLs.")] = "",
    insecure: Annotated[bool, typer.Option(help="Do not verify certificates.")] = False,
    host: Annotated[str | None, typer.Option(help="Host header.")] = None,
    contract: Annotated[
        str, typer.Option("--workload", metavar="NAME", help=f"One of {', '.join(CONTRACTS)}.")
    ] = DEFAULT_CONTRACT,
    json: Json = False,
    mix: Annotated[str, typer.Option(help="Weights such as home=10,product=30, or `toolkit` for magento.")] = "",
    capacity: Annotated[
        bool, typer.Option("--capacity", help="Raise the rate in 25% steps until p95 exceeds 1 s. Overloads the shop.")
    ] = False,
    cores: Annotated[
        float | None, typer.Option(min=0.1, help="With --capacity: core count, for a per-core result.")
    ] = None,
) -> None:
    """Send requests at a constant rate and report failures.

    Requests are not retried. Half of the clients use keep-alive. Ctrl-C ends the load and prints the report.

    The workloads `demo` and `magento` place real orders, and verify that every node has each one exactly once. `pages`
    sends only GET requests, and is safe in production.

    Example: trivet test probe https://shop.example --workload pages --rate 5
    """
    output = Output(json)
    settings = ProbeSettings(
        urls=tuple(urls),
        rate=rate,
        duration=duration,
        host=host,
        insecure=insecure,
        verify_urls=tuple(url for url in verify.split(",") if url),
        contract=contract,
        weights=resolve_mix(mix, contract),
    )
    if cores and not capacity:
        raise InputError("--cores requires --capacity", "add --capacity, or omit --cores")
    if capacity:
        raise typer.Exit(0 if _run_capacity_test(settings, cores, output).best else FAILED)
    report = run_probe(settings, listener=live_progress(output))
    if json:
        output.data(report.to_json())
    else:
        show_report(output, report)
    raise typer.Exit(0 if report.ok else FAILED)


def live_progress(output: Output) -> Listener:
    """Return a listener that prints the counts of a running probe."""

    def show(event: Event) -> None:
        if isinstance(event, ProbeProgress):
            output.event("live", text=f"{event.requests} requests, {event.failures} failed, p99 {event.p99_ms} ms")
        else:
            output.event("stopping", text=format_event(event))

    return show


def _run_capacity_test(settings: ProbeSettings, cores: float | None, output: Output) -> Capacity:
    def print_step(step: CapacityStep) -> None:
        summary = f"{step.failures} of {step.requests} failed, p95 {step.p95_ms:.0f} ms"
        output.event("step", text=f"{step.rate:.1f} requests/s {'passed' if step.passed else 'failed'}: {summary}")

    capacity = measure_capacity(settings, cores=cores, listener=live_progress(output), on_step=print_step)
    if output.json:
        output.data(capacity.to_json())
    elif best := capacity.best:
        per_core = f", {capacity.to_json()['orders_an_hour_and_core']} per core" if cores else ""
        orders = f": {best.orders_an_hour} orders per hour{per_core}" if best.orders_an_hour else ""
        output.print(f"{'' if capacity.found_limit else 'at least '}{best.rate:.1f} requests/s at p95 ≤ 1 s{orders}")
    else:
        output.print("no step passed; next: start with a lower --rate")
    return capacity


def run_with_probe(
    environment: Environment,
    output: Output,
    probe: ProbeOptions,
    work: Callable[[Listener], Result],
    *,
    show: Callable[[Output, Result], None],
) -> None:
    """Run a change, under the probe unless its rate is 0, and print both results. Exit with 1 if a request failed.

    Args:
        work: Runs the change, and sends its events to the listener that it is passed.
        show: Prints the result of the change.
    """
    if not probe:
        show(output, reported(environment.description, work, listener=event_listener(output)))
        return
    report, result = measure(environment.description, output, probe, work)
    show(output, result)
    show_probe_result(output, report)
    if not report.ok:
        raise typer.Exit(FAILED)


def measure(
    environment: model.Environment, output: Output, probe: ProbeOptions, work: Callable[[Listener], Result]
) -> tuple[ProbeReport, Result]:
    """Run a change under the probe, and print the events of both. If it fails, also print the probe's report."""
    return measured(
        environment,
        probe.rate,
        work,
        contract=probe.contract,
        patience=probe.patience,
        listener=event_listener(output),
        partial=lambda report: show_probe_result(output, report),
    )


def show_probe_result(output: Output, report: ProbeReport) -> None:
    """Print the report of a probe that ran during a change, as text or as the JSON event ``probe report``."""
    if output.json:
        output.data({"event": "probe report", **report.to_json()})
    else:
        show_report(output, report)


def show_report(output: Output, report: ProbeReport) -> None:
    total = report.total
    kinds = "".join(f"{kind}: {count}  " for kind, count in total.failures_by_kind.items())
    output.print(f"requests {total.requests}   failed {total.failures}   {kinds}")
    output.print(f"longest gap {report.longest_gap.seconds:.2f} s")
    for phase, statistics in report.phases.items():
        latency = statistics.latency_ms
        output.print(
            f"{phase}: {statistics.requests} requests, {statistics.failures} failed, "
            f"p50 {latency.p50:.0f} ms, p99 {latency.p99:.0f} ms, longest {latency.maximum:.0f} ms"
        )
    if (orders := report.orders) is not None and not orders.verified:
        output.print(f"{report.contract.orders} acknowledged {orders.acknowledged}   not verified on every node")
        for node in orders.nodes:
            counted = f"found {node.found}   missing {len(node.missing)}   duplicates {len(node.duplicates)}"
            output.print(f"  {node.url}: {node.error or counted}")
    elif orders is not None:
        output.print(
            f"{report.contract.orders} acknowledged {orders.acknowledged}   "
            f"found exactly once on every node {orders.found}   "
            f"missing {orders.missing}   duplicates {orders.duplicates}"
        )
    for failure in report.failures[:10]:
        output.print(
            f"  failed at {failure.at:.1f} s: {failure.request} {failure.url}: {failure.kind}: {failure.detail}"
        )
