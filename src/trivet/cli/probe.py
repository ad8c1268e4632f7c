# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet test probe``: measure the availability of a shop."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Annotated, TypeVar

import typer

from trivet.api import Environment, measure_capacity, measured, reported, run_probe
from trivet.api._cli import CONTRACTS, DEFAULT_CONTRACT, PAGES, REQUEST_TIMEOUT_SECONDS, contract_named, mix_of
from trivet.api.types import Capacity, CapacityStep, Event, Listener, ProbeProgress, ProbeReport, ProbeSettings
from trivet.cli.output import Output, output_for
from trivet.cli.progress import event_line
from trivet.errors import InputError

FAILED = 1
ProbeRate = Annotated[
    float,
    typer.Option(
        "--probe",
        metavar="RATE",
        help="Send RATE test requests per second during the change and report failures. Places real orders, unless the "
        "contract reads only. 0 (default) disables it.",
    ),
]
ProbeContract = Annotated[
    str | None,
    typer.Option(
        "--contract",
        metavar="NAME",
        help=f"What the probe asks: {', '.join(CONTRACTS)}. `pages` only reads. "
        f"Default: `probe` of the environment's application, else {DEFAULT_CONTRACT}.",
    ),
]


@dataclass(frozen=True, slots=True)
class ProbeOptions:
    """The probe beside a change.

    Attributes:
        rate: Requests per second; 0: no probe.
        contract: What is asked; None: what the environment's application names.
        patience: Seconds after which a customer gives up.

    Raises:
        InputError: There is no such contract.
    """

    rate: float = 0.0
    contract: str | None = None
    patience: float = REQUEST_TIMEOUT_SECONDS

    def __post_init__(self) -> None:
        if self.contract is not None:
            contract_named(self.contract)

    def __bool__(self) -> bool:
        return bool(self.rate)

    def question(self, environment: Environment, question: str) -> str:
        """A confirmation prompt, with a warning if the probe will place orders."""
        if not self or (self.contract or environment.description.probe_contract) == PAGES.name:
            return question
        warning = f"The probe will place real orders in {environment.name}; with --contract pages it only reads."
        return f"{warning}\n{question}"


NO_PROBE = ProbeOptions()
Result = TypeVar("Result")


def probe(
    urls: Annotated[list[str], typer.Argument(metavar="URL…", help="Base URLs of the shop, asked in turn.")],
    rate: Annotated[float, typer.Option(help="Requests per second, all URLs together.")] = 50.0,
    duration: Annotated[float, typer.Option(help="Seconds until the load ends by itself.")] = 60.0,
    verify: Annotated[str, typer.Option(metavar="URL,…", help="Where the orders are looked up; default: URLs.")] = "",
    insecure: Annotated[bool, typer.Option(help="Do not verify certificates.")] = False,
    host: Annotated[str | None, typer.Option(help="Host header, where the URLs are bare addresses.")] = None,
    contract: Annotated[
        str, typer.Option(metavar="NAME", help=f"What is asked: {', '.join(CONTRACTS)}. `pages` only reads.")
    ] = DEFAULT_CONTRACT,
    json: Annotated[bool, typer.Option("--json", help="Print the whole report as JSON.")] = False,
    mix: Annotated[
        str, typer.Option(help="Weights such as home=10,product=30; or toolkit, for contract magento.")
    ] = "",
    capacity: Annotated[
        bool, typer.Option("--capacity", help="Repeat with a quarter more each time, until p95 is above a second.")
    ] = False,
    cores: Annotated[
        float | None, typer.Option(min=0.1, help="With --capacity: the cores of the shop, for a figure by core.")
    ] = None,
) -> None:
    """Send requests at a constant rate, without retries, and report what failed.

    Half of the clients keep their connection, half use each for one request. Press Ctrl-C to end the load and get the
    report. Exit code 0: nothing failed; 1: something did.

    The contract says what is asked. `demo`: the demo shop, with carts, orders and uploads. `magento`: a Magento 2, with
    guest carts and orders by REST. `pages`: any site, by GET alone; safe in production. Where a contract places orders,
    each node must have every acknowledged order exactly once.

    --capacity overloads the shop in its last step. Exit code 1 then means that even the first step was too much.

    Example: trivet test probe https://shop.example --contract pages --rate 5
    """
    output = output_for(json)
    settings = ProbeSettings(
        urls=tuple(urls),
        rate=rate,
        duration=duration,
        host=host,
        insecure=insecure,
        verify_urls=tuple(url for url in verify.split(",") if url),
        contract=contract,
        weights=mix_of(mix, contract),
    )
    if cores and not capacity:
        raise InputError("--cores is for --capacity", "add --capacity, or leave --cores out")
    if capacity:
        raise typer.Exit(0 if _capacity(settings, cores, output).best else FAILED)
    report = run_probe(settings, listener=live_progress(output))
    if json:
        output.data(report.to_json())
    else:
        show_report(output, report)
    raise typer.Exit(0 if report.ok else FAILED)


def live_progress(output: Output) -> Listener:
    """A listener that prints the counts of a running probe."""

    def show(event: Event) -> None:
        if isinstance(event, ProbeProgress):
            output.event("live", text=f"{event.requests} requests, {event.failures} failed, p99 {event.p99_ms} ms")
        else:
            output.event("stopping", text=event_line(event))

    return show


def _capacity(settings: ProbeSettings, cores: float | None, output: Output) -> Capacity:
    def tell(step: CapacityStep) -> None:
        figures = f"{step.failures} of {step.requests} failed, p95 {step.p95_ms:.0f} ms"
        output.event("step", text=f"{step.rate:.1f} requests/s {'passed' if step.passed else 'is too much'}: {figures}")

    found = measure_capacity(settings, cores=cores, listener=live_progress(output), on_step=tell)
    if output.json:
        output.data(found.to_json())
    elif best := found.best:
        each = f", {found.to_json()['orders_an_hour_and_core']} for each core" if cores else ""
        orders = f": {best.orders_an_hour} orders an hour{each}" if best.orders_an_hour else ""
        output.print(f"{'' if found.found_limit else 'at least '}{best.rate:.1f} requests/s at p95 ≤ 1 s{orders}")
    else:
        output.print("no step passed; next: begin with a lower --rate")
    return found


def beside_probe(
    environment: Environment,
    output: Output,
    probe: ProbeOptions,
    work: Callable[[Listener], Result],
    *,
    listener: Listener,
    show: Callable[[Output, Result], None],
) -> None:
    """Make a change, with the probe beside it unless the rate is 0, and show what both did.

    Args:
        probe: its rate and contract.
        work: makes the change; takes the listener that its events must go to.
        listener: shows an event of the change or of the probe.
        show: shows what the change did.

    Raises:
        typer.Exit: with 1 when the probe saw a failure.
    """
    if not probe:
        show(output, reported(environment.description, work, listener=listener))
        return
    report, result = measured(
        environment.description,
        probe.rate,
        work,
        contract=probe.contract,
        patience=probe.patience,
        listener=listener,
        partial=lambda figures: show_figures(output, figures),
    )
    show(output, result)
    show_figures(output, report)
    if not report.ok:
        raise typer.Exit(FAILED)


def show_figures(output: Output, report: ProbeReport) -> None:
    """The figures of a probe beside a change: as text, or as one JSON line, the event ``probe report``."""
    if output.json:
        output.data({"event": "probe report", **report.to_json()})
    else:
        show_report(output, report)


def show_report(output: Output, report: ProbeReport) -> None:
    """The figures of a report as a few lines of text."""
    total = report.total
    output.print(f"requests {total.requests}   failed {total.failures}   {_kinds(total.failures_by_kind)}")
    output.print(f"longest gap {report.longest_gap.seconds:.2f} s")
    for phase, figures in report.phases.items():
        latency = figures.latency_ms
        output.print(
            f"{phase}: {figures.requests} requests, {figures.failures} failed, "
            f"p50 {latency.p50:.0f} ms, p99 {latency.p99:.0f} ms, longest {latency.maximum:.0f} ms"
        )
    if (orders := report.orders) is not None and not orders.verified:
        output.print(f"{report.contract.orders} acknowledged {orders.acknowledged}   not looked for on every node")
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


def _kinds(kinds: dict[str, int]) -> str:
    return "".join(f"{kind}: {count}  " for kind, count in kinds.items())
