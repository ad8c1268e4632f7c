# SPDX-License-Identifier: GPL-3.0-or-later
"""What a deploy will do: which release, on which nodes, with which hold. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from trivet.changes.rollout.plan import Refusal
from trivet.node.agent.journal import OPEN_STATES
from trivet.node.specs.application import STEPS

DEPLOY = "deploy"
ROLLBACK = "rollback"


class DeployStep(StrEnum):
    """The steps of a deploy, in their order."""

    SHIP = "ship"
    RUNTIME = "runtime"
    PREPARE = "prepare"
    ASK = "ask"
    STATIC = "static"
    REST = "rest"
    EXTEND = "extend"
    HOLD = "hold"
    HOOK = "hook"
    TAKE = "take"
    WARM = "warm"
    RECORD = "record"
    SWITCH = "switch"
    RELEASE = "release"
    POST_DEPLOY = "post-deploy"
    WORK = "work"
    RETIRE = "retire"
    VERDICT = "verdict"


WHAT_HAPPENS: Mapping[DeployStep, str] = {
    DeployStep.SHIP: "the archive goes to the shared volume once; every node unpacks it at a low priority",
    DeployStep.RUNTIME: "every node installs the PHP version and extensions of the release that it lacks",
    DeployStep.PREPARE: (
        "databases and folders are made; the new instance starts beside the old one and answers real pages"
    ),
    DeployStep.ASK: "the new release is asked whether requests must wait for its deploy hook",
    DeployStep.STATIC: "static content is taken over, or made anew where its sources differ (only with ece-tools)",
    DeployStep.EXTEND: "new tables, columns and keys are added in a short hold (only when that is all that changes)",
    DeployStep.HOLD: "new requests wait in every HAProxy; those in flight end (only when the release asked for it)",
    DeployStep.REST: "crons and workers of the old instance end, within their limits",
    DeployStep.HOOK: "the deploy hook runs on one node; what it writes is seen by the new release alone",
    DeployStep.TAKE: "what the hook wrote and generated comes to every node",
    DeployStep.WARM: (
        "the new instance reads its settings anew and answers every page on every node, or nothing goes on"
    ),
    DeployStep.RECORD: "a node that comes back takes the new release from now on",
    DeployStep.SWITCH: "nginx of each node serves the new instance, by one reload",
    DeployStep.RELEASE: "the requests that waited are answered by the new release",
    DeployStep.POST_DEPLOY: "the post-deploy hook runs on one node",
    DeployStep.WORK: "the new instance's workers run on every node, and crons begin again",
    DeployStep.RETIRE: "the old instance ends with its last request; releases beyond the last five are removed",
    DeployStep.VERDICT: "the whole environment is healthy",
}
DEPLOY_STEPS = tuple(DeployStep)
ROLLBACK_STEPS = (
    *(DeployStep.RUNTIME, DeployStep.PREPARE, DeployStep.REST, DeployStep.TAKE, DeployStep.WARM, DeployStep.RECORD),
    *(DeployStep.SWITCH, DeployStep.WORK, DeployStep.RETIRE, DeployStep.VERDICT),
)
UNDONE_UNTIL = DeployStep.RECORD
"""The first step after which a failure is not undone by itself."""


@dataclass(frozen=True, slots=True)
class DeployPlan:
    """A deploy before it is done.

    Attributes:
        kind: ``deploy`` or ``rollback``.
        instance: the release with what it runs with here.
        before: the instance that serves now; None when there is none.
        hold: whether requests wait: ``auto``, ``always``, ``never`` or a command.
        hook_node: where hooks run.
        beside: the instances of the project's other applications, each with its own ``hold``.
    """

    kind: str
    environment: str
    label: str
    application: str
    release: str
    instance: str
    before: str | None
    nodes: tuple[str, ...]
    hook_node: str
    hold: str = "auto"
    commit: str | None = None
    refusals: tuple[Refusal, ...] = ()
    warnings: tuple[str, ...] = ()
    beside: Mapping[str, str] = field(default_factory=dict)

    @property
    def steps(self) -> tuple[DeployStep, ...]:
        """What is done."""
        return DEPLOY_STEPS if self.kind == DEPLOY else ROLLBACK_STEPS

    @property
    def purpose(self) -> str:
        """In words."""
        releases = ", ".join([self.release, *(name.rpartition("-")[0] for name in self.beside)])
        return f"{self.kind} {'of' if self.kind == DEPLOY else 'to'} {releases}"

    def to_dict(self) -> dict[str, Any]:
        """As JSON data, as reports and journals read it; :meth:`from_dict` reads it back."""
        return {
            "environment": self.environment,
            "change": {
                "kind": self.kind,
                "summary": self.purpose,
                "command": f"trivet deploy {self.label} --resume",
                "application": self.application,
                "release": self.release,
                "instance": self.instance,
                "before": self.before,
                "hold": self.hold,
                "hook_node": self.hook_node,
                "commit": self.commit,
                "nodes": list(self.nodes),
                "label": self.label,
                "beside": dict(self.beside),
            },
            "nodes": [{"name": name, "reason": "serves the application"} for name in self.nodes],
            "steps": [{"step": step.value, "what": WHAT_HAPPENS[step]} for step in self.steps],
            "refusals": [{"reason": item.reason, "next": item.next_command} for item in self.refusals],
            "warnings": list(self.warnings),
        }

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> DeployPlan:
        """Read what :meth:`to_dict` gave, without refusals."""
        change = data["change"]
        return cls(
            kind=change["kind"],
            environment=data["environment"],
            label=change["label"],
            application=change["application"],
            release=change["release"],
            instance=change["instance"],
            before=change["before"],
            nodes=tuple(change["nodes"]),
            hook_node=change["hook_node"],
            hold=change["hold"],
            commit=change["commit"],
            beside=change.get("beside", {}),
        )


@dataclass(frozen=True, slots=True)
class DeployProgress:
    """How far a deploy has come, as its journal has it.

    Attributes:
        ended: the steps that were done.
        held: whether requests were to wait; None while it was not asked.
        switched: nodes that serve the new instance, or may.
        begun: the steps that were begun.
    """

    ended: frozenset[DeployStep]
    held: bool | None
    switched: bool
    begun: frozenset[DeployStep] = frozenset()

    @property
    def is_extending(self) -> bool:
        """Whether requests may be left in the short hold of the step *extend*."""
        return DeployStep.EXTEND in self.begun - self.ended

    @property
    def may_be_undone(self) -> bool:
        """Whether customers can have seen nothing of it."""
        return not self.switched

    @classmethod
    def of(cls, lines: Iterable[Mapping[str, Any]]) -> DeployProgress:
        """Read a journal."""
        ended: set[DeployStep] = set()
        held: bool | None = None
        begun: set[DeployStep] = set()
        for line in lines:
            if line["kind"] == "end":
                ended.add(DeployStep(line["step"]))
            elif line["kind"] == "decided":
                held = bool(line["hold"])
            elif line["kind"] == "begin":
                begun.add(DeployStep(line["step"]))
        return cls(frozenset(ended), held, DeployStep.RECORD in begun, frozenset(begun))

    def remaining(self, steps: Sequence[DeployStep]) -> list[DeployStep]:
        """The steps that are left. A hold lives in the memory of the proxies: it is begun anew.

        Before hold and hook the release is asked again: only the database knows how much was added to it.
        """
        again = () if self.begun & {DeployStep.HOLD, DeployStep.HOOK} else (DeployStep.ASK, DeployStep.EXTEND)
        # The journal of an earlier version has no step runtime.
        ended = self.ended | ({DeployStep.RUNTIME} if DeployStep.PREPARE in self.ended else set())
        left = [step for step in steps if step not in ended or step in again]
        if self.held and DeployStep.RELEASE in left and DeployStep.HOLD not in left:
            left.insert(0, DeployStep.HOLD)
        return left


@dataclass(frozen=True, slots=True)
class Data:
    """Where an application keeps its data in an environment.

    Attributes:
        databases: their names.
        mounts: folders of the nodes that hold shared mounts.
    """

    application: str
    databases: frozenset[str]
    mounts: frozenset[str]


def left_behind(label: str, serving: Data, coming: Data) -> tuple[Refusal, ...]:
    """What refuses a release that would not find the data of the one that serves (a renamed application or service).

    The names of applications, services and mounts are those of their data: with another name there is other data.
    """
    lost = [
        *(f"database {name}" for name in sorted(serving.databases - coming.databases)),
        *(f"folder {path}" for path in sorted(serving.mounts - coming.mounts)),
    ]
    if not lost:
        return ()
    renamed = serving.application != coming.application
    who = f"application {serving.application} is called {coming.application} now" if renamed else "names have changed"
    return (
        Refusal(
            f"{who}: the data of the release that serves would stay behind unused: {', '.join(lost)}",
            f"give back the name, or: trivet deploy {label} DIR --leave-data",
        ),
    )


def other_change(label: str, journals: Iterable[Mapping[str, Any]]) -> tuple[Refusal, ...]:
    """What refuses beside a change that is not over.

    Args:
        journals: summaries, the newest first.
    """
    return tuple(
        Refusal(
            f"a {item['change'].get('summary', 'change')} by {item['owner']} is not over ({item['state']})",
            item["change"].get("command") or f"trivet rollout status {label}",
        )
        for item in journals
        if item["state"] in OPEN_STATES
    )


def earlier_agents(label: str, listed: Mapping[str, Mapping[str, Any]]) -> tuple[Refusal, ...]:
    """What refuses beside nodes whose agent is of an earlier Trivet, and does not know every step.

    Args:
        listed: what each node says of its releases.
    """
    earlier = [name for name, said in listed.items() if said.get("steps", 1) < STEPS]
    if not earlier:
        return ()
    return (Refusal(f"{', '.join(earlier)}: the agent is of an earlier Trivet", f"trivet converge {label}"),)
