# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a rollout's progress from its journal and determine where to resume."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from trivet.changes.rollout.change import TAKE_OUT_STEPS, Change, Step, is_rolling
from trivet.node.agent.journal import state_of


@dataclass(frozen=True, slots=True)
class Progress:
    """The progress of a rollout.

    Attributes:
        finished: nodes that completed all steps.
        current: the node that was started but not finished, if any.
        step: the last step started on that node.
        touched: nodes whose services were stopped, in that order, including finished ones.
        owner: who last ran the rollout.
    """

    change: Change
    state: str
    owner: str
    finished: tuple[str, ...]
    current: str | None
    step: Step | None
    touched: tuple[str, ...]

    @classmethod
    def of(cls, lines: Sequence[Mapping[str, Any]]) -> Progress:
        """Read the progress from journal lines. Raise ValueError if they contain no plan."""
        plan = next((line for line in lines if line["kind"] == "plan"), None)
        if plan is None:
            raise ValueError("the journal has no plan")
        finished: list[str] = []
        touched: list[str] = []
        current: str | None = None
        step: Step | None = None
        # A rollback's plan can start partway through a node, which counts as touched even before the first step.
        started = [{**plan["current"], "kind": "begin"}] if plan.get("current") else []
        for line in [*started, *lines]:
            kind, node = line["kind"], line.get("node")
            if kind == "begin":
                current, step = node, Step(line["step"])
                if step not in TAKE_OUT_STEPS[:-1] and node not in touched:
                    touched.append(str(node))
            elif kind == "end" and line["step"] == Step.SOAK.value:
                finished.append(str(node))
                current = step = None
            elif kind == "drain undone":
                current = step = None
        return cls(
            change=Change.from_dict(plan["plan"]["change"]),
            state=state_of(lines),
            owner=str([line for line in lines if "owner" in line][-1]["owner"]),
            finished=tuple(finished),
            current=current,
            step=step,
            touched=tuple(touched),
        )

    @property
    def remaining(self) -> tuple[str, ...]:
        """Unfinished nodes, including the current one."""
        return tuple(name for name in self.change.nodes if name not in self.finished)

    @property
    def current_touched(self) -> bool:
        """Whether the current node's services were stopped."""
        return self.current is not None and self.step not in TAKE_OUT_STEPS[:-1]

    def resume_at(self, serves: bool) -> Step:
        """Return the step at which to resume the current node.

        A node that is untouched or back in service starts over, since roles may have moved to it. Otherwise the
        interrupted step is repeated. A failed readiness check resumes at the start step, which restarts stopped
        services.

        Args:
            serves: whether the node currently receives traffic.
        """
        assert self.step is not None
        if self.step in (Step.UNDRAIN, Step.SOAK):
            return Step.UNDRAIN if serves else Step.GATE
        if not self.current_touched or serves:
            return Step.HAND_OVER
        return Step.START if self.step is Step.GATE else self.step

    def abort_at(self, serves: bool) -> Step:
        """Return the step from which an abort brings the current, touched node back into service."""
        return Step.UNDRAIN if serves and self.step in (Step.UNDRAIN, Step.SOAK) else Step.START


def progress_of(change: Mapping[str, Any], lines: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the progress of any kind of change as JSON data.

    Scaling runs each step for all of its nodes, so they finish together.
    """
    if is_rolling(change):
        progress = Progress.of(lines)
        return {
            "finished": list(progress.finished),
            "current": progress.current,
            "step": progress.step.value if progress.step else None,
            "remaining": list(progress.remaining),
        }
    nodes = list(change.get("nodes", ()))
    if state_of(lines) == "done":
        return {"finished": nodes, "current": None, "step": None, "remaining": []}
    started = [line for line in lines if line["kind"] == "begin"]
    last = started[-1] if started else {}
    return {"finished": [], "current": last.get("node"), "step": last.get("step"), "remaining": nodes}
