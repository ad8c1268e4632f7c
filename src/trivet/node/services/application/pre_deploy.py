# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent release`` commands that analyse and prepare a Magento release before its deploy hook."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command
from trivet.node.common.errors import AgentError
from trivet.node.services.application import instance, pending_release, recipes, schema, sessions, static
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.shell import NO_RELEASE
from trivet.node.services.application.upgrade import forecast

UPGRADE_REASON = "the deploy hook runs setup:upgrade, which recreates the database triggers"
SESSION_MOVE_REASON = "sessions must be copied to the other Redis instance"


def add_commands(commands: Subparsers) -> None:
    add = partial(add_command, commands)
    add("schema", run_schema, "list the modules whose database schema differs from the active release", "instance")
    add("foresee", run_foresee, "check whether setup:upgrade is needed; if not, the deploy hook skips it", "instance")
    add("extend", run_extend, "apply the planned additive database changes", "instance")
    add("follow-up", run_follow_up, "plan the trigger updates for newly added columns", "instance")
    add(
        "static", run_static, "prepare static content before the deploy hook; output goes to standard error", "instance"
    ).add_argument("--timeout", type=float, required=True, metavar="SECONDS")


def run_schema(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    target = instance.load(args.instance)
    return {
        "instance": target.name,
        "changed": schema.changed_modules(_require_active_counterpart(target).code, target.code),
    }


def run_foresee(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Predict the release's database changes. ``forecast`` is null if only the release's own commands can tell."""
    target = instance.load(args.instance)
    active = pending_release.same_application(instance.active_instance(), target)
    if active is None:
        return {"forecast": asdict(forecast.Forecast(("this is the first deploy",))), "static": False}
    reasons: tuple[str, ...] = (SESSION_MOVE_REASON,) if sessions.will_move(target, active) else ()
    if recipes.of(target) is not None:
        expected = forecast.predict(target, active)
        expected = replace(expected, reasons=(*expected.reasons, *reasons))
        return {"forecast": asdict(expected), "static": static.applies(target)}
    if recipes.always_upgrades(target.hooks.get(pending_release.DEPLOY, "")):
        reasons = (UPGRADE_REASON, *reasons)
    return {"forecast": asdict(forecast.Forecast(reasons)) if reasons else None, "static": False}


def run_extend(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"statements": forecast.apply_plan(instance.load(args.instance))}


def run_follow_up(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"statements": forecast.plan_triggers(instance.load(args.instance))}


def run_static(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    target = instance.load(args.instance)
    return {"done": pending_release.provide_static(target, _require_active_counterpart(target), args.timeout)}


def _require_active_counterpart(target: Instance) -> Instance:
    active = pending_release.same_application(instance.active_instance(), target)
    if active is None:
        raise AgentError(NO_RELEASE)
    return active
