# SPDX-License-Identifier: GPL-3.0-or-later
"""Report on the guard's rules and on recent requests."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from trivet.errors import InputError
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.services.guard import rule_set
from trivet.node.services.guard.rule_set import Rule, RuleSet
from trivet.operations.guard.machines import GuardedMachines, Responses, newest
from trivet.operations.serializable import Serializable
from trivet.text import abbreviate
from trivet.user_input import trim_pasted

HOUR_SECONDS = 3600
WHY_SECONDS = 7 * 86400
LIMITED = {
    rule_set.PAYMENT: "payment attempts per address and per guest cart",
    rule_set.LOGIN: "logins and password resets per address",
    rule_set.FILTER: "searches and filter pages per address",
    rule_set.BOTS: "pages per declared bot",
}


@dataclass(frozen=True, slots=True)
class GuardRule(Serializable):
    """A rule that applies now.

    Attributes:
        kind: ``block``, ``agent``, ``trust``, ``deny``, ``limit``, ``admin``, ``password`` or ``maintenance``.
        enforce: Whether it refuses requests. Otherwise it only counts them.
        expires: Epoch seconds, or None.
        routes: ``METHOD /pattern``, with ``*`` for any method.
        count: A limit's requests per ``seconds``.
        watched: The requests that it would have refused, since all proxies last stopped together.
        refused: The requests that it has refused since then.
    """

    id: str
    kind: str
    description: str
    enforce: bool
    expires: float | None
    author: str
    reason: str
    networks: tuple[str, ...]
    routes: tuple[str, ...]
    agents: tuple[str, ...]
    count: int
    seconds: int
    watched: int = 0
    refused: int = 0


@dataclass(frozen=True, slots=True)
class GuardRules(Serializable):
    """An environment's rules.

    Attributes:
        problems: By node or edge: why it does not apply this version.
    """

    version: int
    rules: tuple[GuardRule, ...]
    problems: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class GuardCount(Serializable):
    """The requests of one client, user agent, path or rule."""

    name: str
    requests: int
    refused: int


@dataclass(frozen=True, slots=True)
class GuardTraffic(Serializable):
    """Who sent the most requests, and what was refused.

    Attributes:
        seconds: The time that every machine's log covers; less than asked for if a log was too long to read.
        problems: By node or edge: why its requests are missing.
    """

    seconds: float
    requests: int
    refused: int
    clients: tuple[GuardCount, ...]
    agents: tuple[GuardCount, ...]
    paths: tuple[GuardCount, ...]
    rules: tuple[GuardCount, ...]
    problems: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class GuardPreview(Serializable):
    """What new rules would have done to the requests of the last ``seconds``."""

    rules: tuple[GuardRule, ...]
    seconds: float
    requests: int
    refused: int
    warnings: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class GuardDecision(Serializable):
    """A logged request, and the rule that matched it.

    Attributes:
        rule: Its ID. Empty if none matched.
        description: Empty if the rule no longer exists.
    """

    machine: str
    at: float
    client: str
    method: str
    path: str
    agent: str
    status: int
    rule: str
    refused: bool
    description: str


def describe(rule: Rule) -> str:
    networks = abbreviate(rule.networks)
    routes = abbreviate([route.removeprefix("* ") for route in rule.routes])
    if rule.id == rule_set.ANONYMOUS:
        number = rule.count or "half of its cores"
        return f"concurrent searches and filter pages without a cookie, per node: {number}"
    if rule.kind == rule_set.LIMIT:
        period = f"{rule.seconds // 60}m" if rule.seconds % 60 == 0 else f"{rule.seconds}s"
        return f"{LIMITED.get(rule.id, rule.id)}: {rule.count}/{period}"
    return {
        rule_set.BLOCK: f"block {networks}",
        rule_set.AGENT: f"block user agents with {abbreviate(rule.agents)}",
        rule_set.TRUST: f"trust {networks}",
        rule_set.DENY: f"deny {routes}",
        rule_set.ADMIN: f"allow the admin panel{routes and f' and {routes}'} only from {networks}",
        rule_set.PASSWORD: f"require a password{routes and f', except for {routes}'}",
        rule_set.MAINTENANCE: f"show the maintenance page{networks and f', except to {networks}'}",
    }.get(rule.kind, "a rule of a newer Trivet")


def public(rule: Rule, counts: Sequence[Mapping[str, int]] = ()) -> GuardRule:
    """Return a rule without its secrets and its page."""
    return GuardRule(
        *(rule.id, rule.kind, describe(rule), rule.enforce, rule.expires, rule.author, rule.reason),
        *(rule.networks, rule.routes, rule.agents, rule.count, rule.seconds),
        watched=sum(item["watched"] for item in counts),
        refused=sum(item["refused"] for item in counts),
    )


def list_rules(environment: Environment) -> GuardRules:
    with Nodes(environment) as nodes:
        machines = GuardedMachines(environment, nodes)
        responses = machines.require(machines.ask(machines.all, "show"))
    current, now = newest(responses)
    counts = [response["counts"] for response in responses.values()]
    rules = (
        public(rule, [item[name] for item in counts if name in item]) for name, rule in current.active(now).items()
    )
    outdated = {
        name: f"{name} applies " + ("no rules" if item["applied"] is None else f"version {item['applied']}")
        for name, item in responses.items()
        if item["applied"] != current.version
    }
    return GuardRules(current.version, tuple(rules), machines.errors | outdated)


def top(environment: Environment, seconds: float, limit: int) -> GuardTraffic:
    with Nodes(environment) as nodes:
        machines = GuardedMachines(environment, nodes)
        responses = machines.require(machines.ask(machines.all, "top", "--seconds", str(seconds)))

    def merged(table: str) -> tuple[GuardCount, ...]:
        requests, refused = Counter[str](), Counter[str]()
        for response in responses.values():
            for name, numbers in response["counts"].get(table, {}).items():
                requests[name] += numbers[0]
                refused[name] += numbers[1]
        return tuple(GuardCount(name, count, refused[name]) for name, count in requests.most_common(limit))

    (total,) = merged("all") or [GuardCount("", 0, 0)]
    clients, agents, paths, rules = map(merged, ("clients", "agents", "paths", "rules"))
    return GuardTraffic(
        _covered_seconds(responses), total.requests, total.refused, clients, agents, paths, rules, machines.errors
    )


def _covered_seconds(responses: Responses) -> float:
    return float(min(response["seconds"] for response in responses.values()))


def preview(machines: GuardedMachines, rules: tuple[Rule, ...]) -> GuardPreview:
    """Replay the last hour's requests of all machines against the rules."""
    words = ("replay", "--seconds", str(HOUR_SECONDS))
    responses = machines.require(machines.ask(machines.responding, *words, rule_set=RuleSet(rules=rules)))

    def total(key: str) -> int:
        return sum(response[key] for response in responses.values())

    over_limit = 0
    for rule in (rule for rule in rules if rule.kind == rule_set.LIMIT):
        counters = sum((Counter(item["counters"][rule.id]) for item in responses.values()), Counter[str]())
        # A payment counts by address and by cart, and mostly exceeds both. The keys of carts and agents are numbers.
        excess = Counter[bool]()
        for key, count in counters.items():
            excess[key.split()[0].isdecimal()] += max(0, count - rule.count)
        over_limit += max(excess.values(), default=0)
    warnings = [f"its requests are not counted: {error}" for error in machines.errors.values()]
    if total("proxied") * 2 > total("requests"):
        warnings.append(
            "most requests come through a proxy that is not in haproxy_cdn_networks, so customers share its addresses"
        )
    refused = min(total("refused") + over_limit, total("requests"))
    return GuardPreview(
        tuple(map(public, rules)), _covered_seconds(responses), total("requests"), refused, tuple(warnings)
    )


def explain(environment: Environment, request_id: str) -> tuple[GuardDecision, ...]:
    """Find a request by the reference in its refusal, or by its ``X-Request-Id``."""
    if not (found := re.search(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", trim_pasted(request_id).lower())):
        raise InputError(f"{request_id[:60]!r} is not a request ID: give the reference of the refusal, or X-Request-Id")
    with Nodes(environment) as nodes:
        machines = GuardedMachines(environment, nodes)
        current, now = newest(machines.require(machines.ask(machines.all, "show")))
        responses = machines.ask(machines.responding, "why", found[0], "--seconds", str(WHY_SECONDS))
    decisions = tuple(_decisions(responses, current.active(now)))
    if not decisions:
        unread = [name for name, response in responses.items() if response["seconds"] < WHY_SECONDS]
        reasons = [*machines.errors.values(), *(f"the log of {name} was too long to search" for name in unread)]
        raise InputError("; ".join([f"no log has the request {found[0]}", *reasons]))
    return decisions


def _decisions(responses: Responses, rules: Mapping[str, Rule]) -> Iterator[GuardDecision]:
    for machine, response in responses.items():
        for request in response["requests"]:
            name = request["refused"] or request["watched"]
            fields: dict[str, Any] = {
                key: request[key] for key in ("at", "client", "method", "path", "agent", "status")
            }
            description = describe(rules[name]) if name in rules else ""
            yield GuardDecision(machine, rule=name, refused=bool(request["refused"]), description=description, **fields)
