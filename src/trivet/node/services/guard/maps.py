# SPDX-License-Identifier: GPL-3.0-or-later
"""Translate rules into the maps that ``roles/haproxy/templates/guard.cfg.j2`` reads. Pure."""

from __future__ import annotations

import base64
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from trivet.node.services.guard import patterns
from trivet.node.services.guard.patterns import routes_expression
from trivet.node.services.guard.rule_set import (
    ADMIN,
    AGENT,
    ANONYMOUS,
    BLOCK,
    DENY,
    LIMIT,
    MAINTENANCE,
    PASSWORD,
    TRUST,
    Rule,
)
from trivet.node.specs.guard import MAPS

ALL_NETWORKS = ("0.0.0.0/0", "::/0")
DEFAULT_PAGE = (
    '<!DOCTYPE html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
    "<title>Maintenance</title><h1>We will be back soon</h1><p>The shop is closed for maintenance.</p></html>"
)

Maps = dict[str, dict[str, str]]


@dataclass(frozen=True)
class Machine:
    """What the maps need to know about this machine. An edge has neither, and leaves those rules to the nodes."""

    admin_routes: tuple[str, ...] = ()
    anonymous_requests: int = 0


def render(rules: Iterable[Rule], machine: Machine) -> Maps:
    """Return the entries of every map. Kinds that a newer Trivet added are ignored."""
    maps: Maps = {name: {} for name in MAPS.default.split()}
    maps["classes"] = {
        **{routes_expression(routes): name for name, routes in patterns.CLASSES.items()},
        "^[a-z]+/(?:static|media)/": patterns.STATIC,
    }
    for rule in rules:
        for name, entries in _entries(rule, machine).items():
            maps[name].update(entries)
        if rule.kind in (DENY, ADMIN) and rule.enforce:
            maps["denied-enforce"].setdefault(patterns.DOT_SEGMENT, rule.id)
    return maps


def admin_routes(rule: Rule, machine: Machine) -> tuple[str, ...]:
    return (*patterns.ADMIN_TOKENS, *rule.routes, *machine.admin_routes)


def _entries(rule: Rule, machine: Machine) -> Mapping[str, Mapping[str, str]]:
    # The most specific network applies, so a list and its switch change together.
    allow_list = dict.fromkeys(ALL_NETWORKS, rule.mode) | dict.fromkeys(rule.networks, "allow")
    if rule.kind == TRUST:
        return {"trusted": dict.fromkeys(rule.networks, rule.id)}
    if rule.kind == BLOCK:
        return {f"blocked-{rule.mode}": dict.fromkeys(rule.networks, rule.id)}
    if rule.kind == AGENT:
        return {f"agents-{rule.mode}": {patterns.text_expression(text): rule.id for text in rule.agents}}
    if rule.kind == DENY:
        return {f"denied-{rule.mode}": {routes_expression([route]): rule.id for route in rule.routes}}
    if rule.kind == ADMIN:
        paths = {routes_expression([route]): rule.id for route in admin_routes(rule, machine)}
        return {"admin-paths": paths, "admin-clients": allow_list}
    if rule.kind == MAINTENANCE:
        # HAProxy would percent-encode control characters.
        page = re.sub(r"[\x00-\x1f\x7f]", " ", rule.page or DEFAULT_PAGE)
        return {"page": {"page": base64.b64encode(page.encode()).decode()}, "maintenance": allow_list}
    if rule.kind == PASSWORD:
        paths = {routes_expression([route], exactly=True): rule.id for route in rule.routes}
        return {"open-paths": paths, "settings": {PASSWORD: f"{rule.mode}:{rule.key}:{rule.digest}"}}
    if rule.kind == LIMIT and rule.id != ANONYMOUS:
        return {"settings": {rule.id: f"{rule.mode}:{rule.count}:{rule.seconds}"}}
    if rule.kind == LIMIT and machine.anonymous_requests:
        return {"settings": {rule.id: f"{rule.mode}:{rule.count or machine.anonymous_requests}"}}
    return {}
