# SPDX-License-Identifier: GPL-3.0-or-later
"""The remaining steps of an interrupted deploy, and whether it can be undone."""

from __future__ import annotations

from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from trivet.changes.deploy.plan import (
    DEPLOY,
    DEPLOY_STEPS,
    ROLLBACK,
    ROLLBACK_STEPS,
    DataLocations,
    DeployPlan,
    DeployProgress,
    DeployStep,
    orphaned_data_refusals,
    outdated_agent_refusals,
    unfinished_change_refusals,
)
from trivet.node.specs.application import STEPS

PLAN = DeployPlan(
    kind=DEPLOY,
    environment="production",
    label="production",
    application="shop",
    release="shop-0123456789ab",
    instance="shop-0123456789ab-01234567",
    before="shop-0123456789aa-01234567",
    nodes=("node-1", "node-2", "node-3"),
    hook_node="node-1",
    hold="auto",
    commit="c0ffee",
)

REACHED = st.tuples(st.sampled_from(DEPLOY_STEPS), st.booleans()).filter(
    lambda reached: reached[1] or reached[0] not in (DeployStep.HOLD, DeployStep.RELEASE)
)
"""A step and whether requests are held. Without a hold, two of the steps never start."""


def lines_until(step: DeployStep, held: bool, *, ended: bool) -> list[dict[str, Any]]:
    """Return the journal of a runner that died during a step or just after it."""
    lines: list[dict[str, Any]] = [{"kind": "plan"}]
    for each in DEPLOY_STEPS:
        if each in (DeployStep.HOLD, DeployStep.RELEASE) and not held:
            continue
        lines.append({"kind": "begin", "step": each.value})
        if each is step and not ended:
            break
        if each is DeployStep.ASK:
            lines.append({"kind": "decided", "hold": held})
        lines.append({"kind": "end", "step": each.value, "seconds": 1.0})
        if each is step:
            break
    return lines


def test_plan_round_trips_through_the_journal() -> None:
    assert DeployPlan.from_dict(PLAN.to_dict()) == PLAN


@given(REACHED, st.booleans())
def test_resume_runs_every_remaining_step(reached: tuple[DeployStep, bool], ended: bool) -> None:
    step, held = reached
    standing = DeployProgress.of(lines_until(step, held, ended=ended))
    left = standing.remaining(DEPLOY_STEPS)
    assert set(DEPLOY_STEPS) - standing.ended <= set(left) | {DeployStep.HOLD, DeployStep.RELEASE}
    # The hold ends when the runner dies, so it is repeated before any schema change or switch.
    if held and DEPLOY_STEPS.index(DeployStep.HOLD) < DEPLOY_STEPS.index(step) < DEPLOY_STEPS.index(DeployStep.RELEASE):
        assert left[0] is DeployStep.HOLD
    assert left.count(DeployStep.HOLD) <= 1


@given(REACHED, st.booleans())
def test_can_be_undone_until_the_record_step(reached: tuple[DeployStep, bool], ended: bool) -> None:
    step, held = reached
    standing = DeployProgress.of(lines_until(step, held, ended=ended))
    assert standing.may_be_undone == (DEPLOY_STEPS.index(step) < DEPLOY_STEPS.index(DeployStep.RECORD))


def test_rollback_has_no_migration_check_or_hook() -> None:
    assert not {DeployStep.HOOK, DeployStep.ASK, DeployStep.HOLD, DeployStep.POST_DEPLOY, DeployStep.SHIP} & set(
        ROLLBACK_STEPS
    )
    assert {DeployStep.WARM, DeployStep.RECORD, DeployStep.SWITCH} < set(ROLLBACK_STEPS)
    assert tuple(step for step in DEPLOY_STEPS if step in ROLLBACK_STEPS) == ROLLBACK_STEPS


def test_unfinished_change_refuses_a_deploy() -> None:
    done = {"state": "done", "change": {"summary": "restart"}, "owner": "anna"}
    halted = {"state": "halted", "change": {"summary": "resize to size 12", "kind": "resize"}, "owner": "anna"}
    assert unfinished_change_refusals("production", [done]) == ()
    (refusal,) = unfinished_change_refusals("production", [halted, done])
    assert "resize to size 12 by anna is unfinished" in refusal.reason
    assert refusal.next_command == "trivet rollout status production"
    deploy = {"state": "running", "change": PLAN.to_dict()["change"], "owner": "anna"}
    assert unfinished_change_refusals("production", [deploy])[0].next_command == "trivet deploy production --resume"


def test_distinguishes_kinds_of_change() -> None:
    assert {DEPLOY, ROLLBACK} == {"deploy", "rollback"}
    assert PLAN.purpose == "deploy of shop-0123456789ab"


def test_refuses_a_release_that_would_orphan_data() -> None:
    serving = DataLocations("shop", frozenset({"shop", "shop_extra"}), frozenset({"/srv/shared/files/var"}))
    more = DataLocations("shop", serving.databases | {"shop_more"}, serving.mounts | {"/srv/shared/media"})
    assert (
        orphaned_data_refusals("production", serving, serving)
        == orphaned_data_refusals("production", serving, more)
        == ()
    )
    (refusal,) = orphaned_data_refusals(
        "production", serving, DataLocations("store", frozenset({"store"}), serving.mounts)
    )
    assert "application shop was renamed to store" in refusal.reason
    assert refusal.reason.endswith("database shop, database shop_extra")
    (refusal,) = orphaned_data_refusals(
        "production", serving, DataLocations("shop", serving.databases, frozenset({"/srv/shared/other"}))
    )
    assert "names have changed" in refusal.reason and "directory /srv/shared/files/var" in refusal.reason
    assert refusal.next_command == "restore the old name, or run: trivet deploy production DIR --leave-data"


def test_outdated_agent_requires_a_converge() -> None:
    """An old agent would fail on an unknown step in the middle of the deploy."""
    listed = {"prod-1": {"steps": STEPS}, "prod-2": {"releases": []}}
    (refusal,) = outdated_agent_refusals("production", listed)
    assert refusal.reason.startswith("prod-2: ")
    assert refusal.next_command == "trivet converge production"
    assert outdated_agent_refusals("production", {"prod-1": {"steps": STEPS}}) == ()


def test_a_journal_without_the_step_runtime_resumes_where_it_ended() -> None:
    lines = [{"kind": kind, "step": step} for step in ("ship", "prepare") for kind in ("begin", "end")]
    assert DeployProgress.of(lines).remaining(DEPLOY_STEPS)[0] == DeployStep.ASK
    assert DeployProgress.of(lines[:2]).remaining(DEPLOY_STEPS)[0] == DeployStep.RUNTIME
