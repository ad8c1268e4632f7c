# SPDX-License-Identifier: GPL-3.0-or-later
"""``release schema``, ``foresee``, ``static``, ``extend``: what is found out and done for a Magento before its hook."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from dataclasses import asdict, replace
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.services.application import instance, pending_release, recipes, schema, sessions, static
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.upgrade import forecast

UPGRADES = "its hook runs setup:upgrade, which makes the triggers of the database anew"
SESSIONS_MOVE = "its sessions are copied to the other Redis instance"


def add_commands(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add them to ``release``."""
    for name, run, words in (
        ("schema", run_schema, "modules that declare another database than the release that serves"),
        ("foresee", run_foresee, "find out whether a Magento needs setup:upgrade; its hook leaves it out if not"),
        ("extend", run_extend, "add to the database what was foreseen"),
        ("follow-up", run_follow_up, "foresee the triggers that must know of what was added"),
        ("static", run_static, "have its static content before its hook; what is said goes to standard error"),
    ):
        parser = commands.add_parser(name, help=words)
        parser.add_argument("instance")
        parser.set_defaults(run=run)
        if run is run_static:
            parser.add_argument("--timeout", type=float, required=True, metavar="SECONDS")


def run_schema(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Compare what two releases declare."""
    found = instance.load(args.instance)
    return {"instance": found.name, "changed": schema.changed(_needed_before(found).code, found.code)}


def run_foresee(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """What the hook needs of the database; ``forecast`` is null where only the release's own commands can say."""
    found = instance.load(args.instance)
    before = _before(found)
    if before is None:
        return {"forecast": asdict(forecast.Forecast(("it is the first release here",))), "static": False}
    reasons: tuple[str, ...] = (SESSIONS_MOVE,) if sessions.will_move(found, before) else ()
    if recipes.of(found) is not None:
        expected = forecast.foresee(found, before)
        expected = replace(expected, reasons=(*expected.reasons, *reasons))
        return {"forecast": asdict(expected), "static": static.applies(found)}
    if recipes.always_upgrades(found.hooks.get(pending_release.DEPLOY, "")):
        reasons = (UPGRADES, *reasons)
    return {"forecast": asdict(forecast.Forecast(reasons)) if reasons else None, "static": False}


def run_extend(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Run what is due."""
    return {"statements": forecast.extend(instance.load(args.instance))}


def run_follow_up(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Find out what is due afterwards."""
    return {"statements": forecast.follow_up(instance.load(args.instance))}


def run_static(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Take static content over, or make it."""
    found = instance.load(args.instance)
    return {"done": pending_release.provide_static(found, _needed_before(found), args.timeout)}


def _before(found: Instance) -> Instance | None:
    name = instance.current()
    return pending_release.same_application(instance.load(name) if name else None, found)


def _needed_before(found: Instance) -> Instance:
    before = _before(found)
    if before is None:
        raise AgentError("no release serves on this node")
    return before
