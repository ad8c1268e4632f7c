# SPDX-License-Identifier: GPL-3.0-or-later
"""Rolling changes, one node at a time while the shop runs: ``trivet upscale``, ``restart``, ``patch``, ``upgrade`` …"""

from __future__ import annotations

import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import refuse
from trivet.api.types import Change, ChangeKind, Plan, Refusal, RotationReport, Rotations, StopRequest
from trivet.cli.arguments import Json, OnlyEnv, Yes
from trivet.cli.output import Output, output_for
from trivet.cli.probe import NO_PROBE, ProbeContract, ProbeOptions, ProbeRate, beside_probe
from trivet.cli.progress import tell
from trivet.errors import InputError
from trivet.signals import end_signals

PlanOnly = Annotated[bool, typer.Option("--plan", help="Only show what would be done, and what refuses it.")]
Nodes = Annotated[list[str] | None, typer.Option("--node", metavar="NAME", help="A node; may be given again.")]

REFUSED = 2


def upscale(
    env: OnlyEnv,
    size: Annotated[str, typer.Option(help="CPU total of the three nodes: 6, 12, 24, 48 or 96.")],
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Resize the three nodes one after the other without downtime.

    Each node hands over its roles, is drained, stopped, resized, started, must pass its gate, and is used again. A gate
    that does not pass halts the rotation; `trivet rollout resume` goes on, `trivet rollout rollback` takes it back.
    SIZE may also be smaller. Press Ctrl-C once to stop at the next safe point, twice to stop after the current step.

    Example: trivet upscale production --size 12 --plan
    """
    environment = Environment.load(env)
    beside = ProbeOptions(probe, contract)
    with environment.rotations() as rotations:
        change = Change.resize(environment.description, size)
        make(environment, rotations, change, output_for(json), plan=plan, yes=yes, probe=beside)


def restart(
    env: OnlyEnv,
    node: Nodes = None,
    every: Annotated[bool, typer.Option("--all", help="All nodes, whether or not they wait for a restart.")] = False,
    reboot: Annotated[bool, typer.Option("--reboot", help="Restart the machines too, not only the services.")] = False,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Restart the nodes whose changed configuration waits for it, one after the other without downtime.

    `trivet status` shows which nodes wait. With --node or --all others are restarted too.

    Example: trivet node restart production --node production-2 --reboot
    """
    environment = Environment.load(env)
    beside = ProbeOptions(probe, contract)
    with environment.rotations() as rotations:
        names = tuple(node or ()) or (tuple(item.name for item in environment.description.nodes) if every else ())
        names = names or rotations.pending_restart()
        if not names:
            raise InputError(f"no node of {environment.name} waits for a restart", f"trivet node restart {env} --all")
        change = Change(ChangeKind.RESTART, names, reboot=reboot)
        make(environment, rotations, change, output_for(json), plan=plan, yes=yes, probe=beside)


def patch(
    env: OnlyEnv,
    node: Nodes = None,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Upgrade the packages of every node, one after the other without downtime.

    The packages are upgraded while no service of the node runs; a machine that asks for it is restarted. No package of
    the stack is ever restarted by its own installation.

    Example: trivet node patch production --plan
    """
    environment = Environment.load(env)
    names = tuple(node or ()) or tuple(item.name for item in environment.description.nodes)
    beside = ProbeOptions(probe, contract)
    with environment.rotations() as rotations:
        change = Change(ChangeKind.PATCH, names)
        make(environment, rotations, change, output_for(json), plan=plan, yes=yes, probe=beside)


def upgrade(
    env: OnlyEnv,
    release: Annotated[str, typer.Option(help="Name of the Debian that the nodes get: trixie.")],
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Bring the nodes to the next release of Debian, one after the other without downtime.

    Each node is upgraded in place while none of its services runs, set up for the versions that it has then, and must
    pass its gate. Database writer and Redis primaries stay on nodes of the old release until the last one goes. What
    cannot run in two versions beside each other is refused before anything is touched. It cannot be taken back.

    Example: trivet node upgrade production --release trixie --plan
    """
    environment = Environment.load(env)
    beside = ProbeOptions(probe, contract)
    with environment.rotations() as rotations:
        names = rotations.behind(release)
        if not names:
            raise InputError(f"every node of {environment.name} runs Debian {release}", f"trivet status {env}")
        change = Change(ChangeKind.UPGRADE, names, release=release)
        make(environment, rotations, change, output_for(json), plan=plan, yes=yes, probe=beside)


def replace(
    env: OnlyEnv,
    node: Annotated[str, typer.Option("--node", metavar="NAME", help="The node whose machine is replaced.")],
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeContract = None,
    json: Json = False,
) -> None:
    """Put a new machine in the place of a node, whether or not the old one still runs.

    The provider removes the machine and makes a new one of the same name and address; it is set up from nothing, gets
    the data from the two others, and must pass its gate. What only the old machine had is lost.

    Example: trivet node replace production --node production-2
    """
    environment = Environment.load(env)
    beside = ProbeOptions(probe, contract)
    with environment.rotations() as rotations:
        change = Change(ChangeKind.REPLACE, (node,))
        make(environment, rotations, change, output_for(json), plan=plan, yes=yes, probe=beside)


def make(
    environment: Environment,
    rotations: Rotations,
    change: Change,
    output: Output,
    *,
    plan: bool,
    yes: bool,
    probe: ProbeOptions,
) -> None:
    """Show a change, ask, make it, and show what it did.

    Args:
        rotations: opened, so that all of it goes over the same connections.

    Raises:
        InputError: when it is refused: before a probe begins to place orders.
    """
    if output.json and not (plan or yes):
        raise InputError("with --json nobody can be asked: add --yes, or --plan to look only")
    shown = rotations.plan(change)
    if plan or not yes:
        show_plan(output, shown)
    if plan:
        raise typer.Exit(REFUSED if shown.refusals else 0)
    refuse(shown)
    if not yes:
        typer.confirm(probe.question(environment, "Do this?"), abort=True)
    with stoppable(output) as stop:
        run(environment, output, rotations, lambda bound: bound.apply(change, shown), stop, probe)


def run(
    environment: Environment,
    output: Output,
    rotations: Rotations,
    work: Callable[[Rotations], RotationReport],
    stop: StopRequest,
    probe: ProbeOptions = NO_PROBE,
) -> None:
    """Do a verb of rolling changes, with or without a probe beside it, and show its figures.

    Raises:
        typer.Exit: with 1 when the probe saw a failure.
    """

    beside_probe(
        environment,
        output,
        probe,
        lambda listener: work(rotations.bound(listener, stop)),
        listener=lambda event: tell(output, event),
        show=show_times,
    )


@contextmanager
def stoppable(output: Output, *, after_step: bool = False) -> Iterator[StopRequest]:
    """Turn Ctrl-C, SIGTERM and SIGHUP into a wish to stop: first where it is safe, then after the step, then at once.

    Args:
        after_step: it is safe after every step: the second signal stops at once.
    """
    stop = StopRequest()

    def heed(number: int, _frame: FrameType | None) -> None:
        name = signal.Signals(number).name
        if stop.at_once:
            output.event("stopping", text=f"{name} once more: stopped at once; `trivet rollout status` says where")
            raise KeyboardInterrupt
        if after_step:
            text = f"{name}: stopping after this step (again: at once)"
        elif stop.by:
            text = f"{name} again: stopping after this step, the node stays as it is then"
        else:
            text = f"{name}: stopping at the next safe point (again: after this step)"
        stop.at_once = after_step or bool(stop.by)
        stop.by = stop.by or name
        output.event("stopping", text=text)

    before = {number: signal.signal(number, heed) for number in (signal.SIGINT, *end_signals())}
    try:
        yield stop
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def show_plan(output: Output, plan: Plan) -> None:
    """The plan as text or JSON."""
    if output.json:
        output.data(plan.to_dict())
        return
    output.print(f"{plan.environment}: {plan.change.purpose}, one node at a time{_about(plan.seconds)}:")
    for number, node in enumerate(plan.nodes, 1):
        output.print(f"  {number}. {node.name} ({node.reason}){_about(plan.node_seconds)}")
        for action in node.actions:
            output.print(f"       {action}")
    output.print("each node:")
    for step in plan.steps:
        output.print(f"  {step.value:<10} {plan.what_happens(step)}{_about(plan.expected.get(step.value))}")
    for warning in plan.warnings:
        output.print(f"note: {warning}")
    show_refusals(output, plan.refusals)


def show_refusals(output: Output, refusals: tuple[Refusal, ...]) -> None:
    """What refuses a change, and what to do about it."""
    for refusal in refusals:
        output.print(f"refused: {refusal.reason}")
        if refusal.next_command:
            output.print(f"  next: {refusal.next_command}")


def _about(seconds: float | None) -> str:
    return "" if seconds is None else f", about {seconds:.0f} s"


def show_times(output: Output, report: RotationReport) -> None:
    """Seconds of every node and step that this run did."""
    if output.json:
        steps = [{"node": time.node, "step": time.step, "seconds": time.seconds} for time in report.times]
        output.data(
            {"event": "done", "seconds": round(report.seconds, 1), "journal": str(report.journal), "steps": steps}
        )
        return
    names = list(dict.fromkeys(time.node for time in report.times))
    if not names:
        return
    seconds = {(time.node, time.step): time.seconds for time in report.times}
    table = Table("step", *names, title=f"seconds (in all {report.seconds:.0f})")
    for step in report.plan.steps:
        table.add_row(step.value, *(f"{seconds.get((name, step.value), 0):.1f}" for name in names))
    table.add_row("node", *(f"{sum(s for (node, _), s in seconds.items() if node == name):.1f}" for name in names))
    output.print(table)
