# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet node``, which starts a rollout, and the steps that it shares with deploys and scaling."""

from __future__ import annotations

import signal
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from types import FrameType
from typing import TYPE_CHECKING, Annotated, TypeVar

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api._cli import raise_if_refused
from trivet.api.types import Change, ChangeKind, Plan, Refusal, RotationReport, Rotations, StopRequest
from trivet.cli.arguments import DefaultEnv, Json, PlanOnly, Yes
from trivet.cli.output import Output, Parts, table_of
from trivet.cli.probe import NO_PROBE, ProbeOptions, ProbeRate, ProbeWorkload, run_with_probe
from trivet.errors import InputError
from trivet.model.labels import label
from trivet.signals import termination_signals

if TYPE_CHECKING:
    from trivet.api.types import DeployPlan, GrowPlan, ScalePlan

NodeNames = Annotated[list[str] | None, typer.Option("--node", metavar="NAME", help="Only this node. Repeatable.")]

REFUSED = 2

Result = TypeVar("Result")


@dataclass(frozen=True, slots=True)
class ChangeCommand:
    """One run of a command that changes an environment."""

    environment: Environment
    output: Output
    probe: ProbeOptions = NO_PROBE
    plan_only: bool = False
    yes: bool = False

    def check_prompt(self) -> None:
        self.output.check_prompt(self.plan_only or self.yes, "--plan")

    def confirm(self, plan: Plan | DeployPlan | GrowPlan | ScalePlan, text: Parts) -> None:
        """Show the plan and prompt, or exit for ``--plan``. A refused plan fails before the probe places any order."""
        if self.plan_only or not self.yes:
            self.output.data(plan.to_dict(), text)
        if self.plan_only:
            raise typer.Exit(REFUSED if plan.refusals else 0)
        raise_if_refused(plan)
        self.ask("Proceed?")

    def ask(self, question: str) -> None:
        """Prompt unless ``--yes`` is set, with a warning if the probe will place orders."""
        self.output.confirm(self.probe.with_order_warning(self.environment, question), self.yes)

    def run(
        self, work: Callable[..., Result], show: Callable[[Output, Result], None], *, after_step: bool = True
    ) -> None:
        """Call ``work(listener=, stop=)`` under ``stop_on_signals``, and print its result with ``show``."""
        with stop_on_signals(self.output, after_step=after_step) as stop:
            run_with_probe(
                self.environment, self.output, self.probe, lambda inner: work(listener=inner, stop=stop), show=show
            )

    def run_rollout(self, rotations: Rotations, work: Callable[[Rotations], RotationReport]) -> None:
        self.run(lambda listener, stop: work(rotations.bound(listener, stop)), show_times, after_step=False)


def upscale(
    env: DefaultEnv,
    size: Annotated[str, typer.Option(help="Total CPUs: 6, 12, 24, 48 or 96.")],
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Resize the nodes one at a time, without downtime.

    The size may also be smaller. A failed readiness check halts the rollout: see `trivet rollout`. Press Ctrl-C once to
    stop at the next safe point, or twice to stop after the current step.

    `trivet upscale` and `trivet node resize` are the same command.

    Example: trivet upscale production --size 12 --plan
    """
    environment = Environment.load(env)
    command = ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes)
    with environment.rotations() as rotations:
        _roll_out(command, rotations, Change.resize(environment.description, size))


def restart(
    env: DefaultEnv,
    node: NodeNames = None,
    every: Annotated[bool, typer.Option("--all", help="Restart all nodes.")] = False,
    reboot: Annotated[bool, typer.Option("--reboot", help="Also reboot the machines.")] = False,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Restart services one node at a time, without downtime.

    By default, only nodes with a pending restart are restarted. A shop with one node is down meanwhile.

    Example: trivet node restart production --node production-2 --reboot
    """
    environment = Environment.load(env)
    command = ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes)
    with environment.rotations() as rotations:
        names = tuple(node or ()) or (tuple(item.name for item in environment.description.nodes) if every else ())
        names = names or rotations.pending_restart()
        if not names:
            raise InputError(f"no node of {environment.name} has a pending restart", f"trivet node restart {env} --all")
        _roll_out(command, rotations, Change(ChangeKind.RESTART, names, reboot=reboot))


def patch(
    env: DefaultEnv,
    node: NodeNames = None,
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Update the packages one node at a time, without downtime.

    A node's services are stopped during its update. It reboots if the update requires it. A shop with one node is
    down meanwhile.

    Example: trivet node patch production --plan
    """
    environment = Environment.load(env)
    names = tuple(node or ()) or tuple(item.name for item in environment.description.nodes)
    command = ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes)
    with environment.rotations() as rotations:
        _roll_out(command, rotations, Change(ChangeKind.PATCH, names))


def upgrade(
    env: DefaultEnv,
    release: Annotated[str, typer.Option(help="Target Debian release: trixie.")],
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Upgrade Debian one node at a time, without downtime.

    Cannot be rolled back. Refused if a service cannot run in mixed versions. The database writer and Redis primaries
    stay on the old release until the last node is upgraded.

    Example: trivet node upgrade production --release trixie --plan
    """
    environment = Environment.load(env)
    command = ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes)
    with environment.rotations() as rotations:
        names = rotations.behind(release)
        if not names:
            raise InputError(f"every node of {environment.name} already runs Debian {release}", f"trivet status {env}")
        _roll_out(command, rotations, Change(ChangeKind.UPGRADE, names, release=release))


def replace(
    env: DefaultEnv,
    node: Annotated[str, typer.Option(metavar="NAME", help="Node to replace.")],
    plan: PlanOnly = False,
    yes: Yes = False,
    probe: ProbeRate = 0.0,
    contract: ProbeWorkload = None,
    json: Json = False,
) -> None:
    """Replace a node's machine, whether or not it still runs.

    The provider recreates it with the same name and address. It copies the data from the other two nodes. Data that
    only the old machine had is lost.

    Example: trivet node replace production --node production-2
    """
    environment = Environment.load(env)
    command = ChangeCommand(environment, Output(json), ProbeOptions(probe, contract), plan, yes)
    with environment.rotations() as rotations:
        _roll_out(command, rotations, Change(ChangeKind.REPLACE, (node,)))


def _roll_out(command: ChangeCommand, rotations: Rotations, change: Change) -> None:
    """Plan, confirm and run a rollout. ``rotations`` must be open, so that all steps share its SSH connections."""
    command.check_prompt()
    plan = rotations.plan(change)
    command.confirm(plan, _format_plan(plan))
    command.run_rollout(rotations, lambda bound: bound.apply(change, plan))


@contextmanager
def stop_on_signals(output: Output, *, after_step: bool = False) -> Iterator[StopRequest]:
    """Turn SIGINT, SIGTERM and SIGHUP into a stop request.

    The first signal stops at the next safe point, the second after the current step, and the third immediately.
    With ``after_step``, the end of every step is a safe point, so the second signal stops immediately.
    """
    stop = StopRequest()

    def handle_signal(number: int, _frame: FrameType | None) -> None:
        name = signal.Signals(number).name
        if stop.at_once:
            output.event("stopping", text=f"{name} again: stopped immediately; see `trivet rollout status`")
            raise KeyboardInterrupt
        if after_step:
            text = f"{name}: stopping after this step (repeat to stop immediately)"
        elif stop.by:
            text = f"{name} again: stopping after this step and leaving the node in that state"
        else:
            text = f"{name}: stopping at the next safe point (repeat to stop after this step)"
        stop.at_once = after_step or bool(stop.by)
        stop.by = stop.by or name
        output.event("stopping", text=text)

    previous_handlers = {
        number: signal.signal(number, handle_signal) for number in (signal.SIGINT, *termination_signals())
    }
    try:
        yield stop
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)


def _format_plan(plan: Plan) -> Parts:
    manner = "with an outage" if plan.has_outage else "one node at a time"
    yield f"{plan.environment}: {plan.change.purpose}, {manner}{_format_estimate(plan.seconds)}:"
    for number, node in enumerate(plan.nodes, 1):
        yield f"  {number}. {node.name} ({node.reason}){_format_estimate(plan.node_seconds)}"
        for action in node.actions:
            yield f"       {action}"
    yield "each node:"
    for step in plan.steps:
        yield f"  {label(step):<16} {plan.what_happens(step)}{_format_estimate(plan.expected.get(step.value))}"
    for warning in plan.warnings:
        yield f"note: {warning}"
    yield from format_refusals(plan.refusals)


def format_refusals(refusals: tuple[Refusal, ...]) -> Parts:
    for refusal in refusals:
        yield f"refused: {refusal.reason}"
        if refusal.next_command:
            yield f"  next: {refusal.next_command}"


def steps_table(steps: Mapping[str, float], title: str | None = None) -> Table:
    rows = ((label(step), f"{seconds:.1f}") for step, seconds in steps.items())
    return table_of(("step", "seconds"), rows, title=title)


def _format_estimate(seconds: float | None) -> str:
    return "" if seconds is None else f", about {seconds:.0f} s"


def show_times(output: Output, report: RotationReport) -> None:
    """Print the duration of each step on each node."""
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
    table = Table("step", *names, title=f"seconds (total {report.seconds:.0f})")
    for step in report.plan.steps:
        table.add_row(label(step), *(f"{seconds.get((name, step.value), 0):.1f}" for name in names))
    table.add_row("total", *(f"{sum(s for (node, _), s in seconds.items() if node == name):.1f}" for name in names))
    output.print(table)
