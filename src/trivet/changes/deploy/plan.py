# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan and progress of a deploy, and its preconditions."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from trivet.changes.rollout.plan import Refusal, describe_unfinished
from trivet.node.agent.journal import OPEN_STATES
from trivet.node.specs.application import STANDBY_MINUTES, STEPS

DEPLOY = "deploy"
ROLLBACK = "rollback"


class DeployStep(StrEnum):
    """The steps of a deploy, in order."""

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
    DeployStep.SHIP: "upload the changed files to the shared volume and unpack them on every node",
    DeployStep.RUNTIME: "install the release's PHP version and extensions where they are missing",
    DeployStep.PREPARE: "create databases and directories, start the new instance next to the old one, and test it",
    DeployStep.ASK: "check whether requests must be held during the deploy hook",
    DeployStep.STATIC: "reuse static content, or regenerate it if its sources changed (ece-tools only)",
    DeployStep.EXTEND: "add new tables, columns and keys during a short hold (only if nothing else changes)",
    DeployStep.HOLD: "hold new requests in every HAProxy and wait for those in flight (only if required)",
    DeployStep.REST: "stop the old instance's crons and workers, within their timeouts",
    DeployStep.HOOK: "run the deploy hook on one node; only the new release sees the files that it writes",
    DeployStep.TAKE: "copy the files that the hook wrote to every node",
    DeployStep.WARM: "reload the new instance's settings and require it to serve every warm-up page on every node",
    DeployStep.RECORD: "record the new release as active, so that nodes use it when they return",
    DeployStep.SWITCH: "switch nginx on each node to the new instance with one reload",
    DeployStep.RELEASE: "send the held requests to the new release",
    DeployStep.POST_DEPLOY: "run the post-deploy hook on one node",
    DeployStep.WORK: "start the new instance's workers on every node and resume crons",
    DeployStep.RETIRE: f"stop the old instance after {STANDBY_MINUTES} minutes, and keep only the last five releases",
    DeployStep.VERDICT: "wait until the environment is healthy",
}
DEPLOY_STEPS = tuple(DeployStep)
ROLLBACK_STEPS = (
    *(DeployStep.RUNTIME, DeployStep.PREPARE, DeployStep.REST, DeployStep.TAKE, DeployStep.WARM, DeployStep.RECORD),
    *(DeployStep.SWITCH, DeployStep.WORK, DeployStep.RETIRE, DeployStep.VERDICT),
)
POINT_OF_NO_RETURN = DeployStep.RECORD
"""From this step on, a failure is no longer undone automatically."""


@dataclass(frozen=True, slots=True)
class DeployPlan:
    """The plan of a deploy or rollback.

    Attributes:
        kind: ``deploy`` or ``rollback``.
        instance: name of the instance, which is the release plus its configuration in this environment.
        before: the active instance, if any.
        hold: whether to hold requests: ``auto``, ``always``, ``never``, or a command that decides.
        hook_node: the node that runs the hooks.
        beside: the ``hold`` setting for each instance of the project's other applications.
        fingerprint: a hash of the releases, variables and settings.
        repeats: the journal of the last deploy, if this one would only repeat it and therefore has no steps.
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
    fingerprint: str = ""
    repeats: str = ""

    @property
    def unchanged(self) -> bool:
        """Whether there is nothing to deploy."""
        return bool(self.repeats)

    @property
    def steps(self) -> tuple[DeployStep, ...]:
        """The steps, in order."""
        if self.unchanged:
            return ()
        return DEPLOY_STEPS if self.kind == DEPLOY else ROLLBACK_STEPS

    @property
    def purpose(self) -> str:
        """A description of the deploy for operators."""
        releases = ", ".join([self.release, *(name.rpartition("-")[0] for name in self.beside)])
        return f"{self.kind} {'of' if self.kind == DEPLOY else 'to'} {releases}"

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as JSON data, in the format that journals and reports use."""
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
                "fingerprint": self.fingerprint,
            },
            "nodes": [{"name": name, "reason": "serves the application"} for name in self.nodes],
            "steps": [{"step": step.value, "what": WHAT_HAPPENS[step]} for step in self.steps],
            "refusals": [{"reason": item.reason, "next": item.next_command} for item in self.refusals],
            "warnings": list(self.warnings),
        }

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> DeployPlan:
        """Create a plan, without refusals, from the output of :meth:`to_dict`."""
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
            fingerprint=change.get("fingerprint", ""),
        )


@dataclass(frozen=True, slots=True)
class DeployProgress:
    """The progress of a deploy, read from its journal.

    Attributes:
        ended: the steps that finished.
        held: whether requests must be held; None if that is not decided yet.
        begun: the steps that started.
    """

    ended: frozenset[DeployStep]
    held: bool | None
    begun: frozenset[DeployStep]

    @property
    def is_extending(self) -> bool:
        """Whether the short hold of the *extend* step may still be in effect."""
        return DeployStep.EXTEND in self.begun - self.ended

    @property
    def may_be_undone(self) -> bool:
        """Whether users cannot have seen the new release yet."""
        return POINT_OF_NO_RETURN not in self.begun

    @classmethod
    def of(cls, lines: Sequence[Mapping[str, Any]]) -> DeployProgress:
        def steps(kind: str) -> frozenset[DeployStep]:
            return frozenset(DeployStep(line["step"]) for line in lines if line["kind"] == kind)

        held = next((bool(line["hold"]) for line in reversed(lines) if line["kind"] == "decided"), None)
        return cls(steps("end"), held, steps("begin"))

    def remaining(self, steps: Sequence[DeployStep]) -> list[DeployStep]:
        """Return the remaining steps. The hold is repeated, since the proxies keep it only in memory.

        Until the hold or hook has started, migrations are checked again: only the database knows what was added.
        """
        repeated = () if self.begun & {DeployStep.HOLD, DeployStep.HOOK} else (DeployStep.ASK, DeployStep.EXTEND)
        # Journals of earlier versions have no runtime step.
        ended = self.ended | ({DeployStep.RUNTIME} if DeployStep.PREPARE in self.ended else set())
        remaining_steps = [step for step in steps if step not in ended or step in repeated]
        if self.held and DeployStep.RELEASE in remaining_steps and DeployStep.HOLD not in remaining_steps:
            remaining_steps.insert(0, DeployStep.HOLD)
        return remaining_steps


@dataclass(frozen=True, slots=True)
class DataLocations:
    """The locations of an application's data: database names, and the source paths of its shared mounts."""

    application: str
    databases: frozenset[str]
    mounts: frozenset[str]


def orphaned_data_refusals(label: str, active: DataLocations, new: DataLocations) -> tuple[Refusal, ...]:
    """Refuse a release that would not find the active release's data.

    Data locations derive from the names of applications, services and mounts, so a rename would orphan the data.
    """
    orphaned = [
        *(f"database {name}" for name in sorted(active.databases - new.databases)),
        *(f"directory {path}" for path in sorted(active.mounts - new.mounts)),
    ]
    if not orphaned:
        return ()
    renamed = active.application != new.application
    cause = f"application {active.application} was renamed to {new.application}" if renamed else "names have changed"
    return (
        Refusal(
            f"{cause}: the new release would no longer use the active release's data: {', '.join(orphaned)}",
            f"restore the old name, or run: trivet deploy {label} DIR --leave-data",
        ),
    )


def unfinished_change_refusals(label: str, journals: Iterable[Mapping[str, Any]]) -> tuple[Refusal, ...]:
    return tuple(
        Refusal(describe_unfinished(item), item["change"].get("command") or f"trivet rollout status {label}")
        for item in journals
        if item["state"] in OPEN_STATES
    )


def outdated_agent_refusals(label: str, node_releases: Mapping[str, Mapping[str, Any]]) -> tuple[Refusal, ...]:
    """Refuse if a node's ``release list`` shows that its agent is too old to support every step."""
    outdated = [name for name, listing in node_releases.items() if listing.get("steps", 1) < STEPS]
    if not outdated:
        return ()
    return (Refusal(f"{', '.join(outdated)}: the agent is from an older Trivet version", f"trivet converge {label}"),)
