# SPDX-License-Identifier: GPL-3.0-or-later
"""Summarize logged requests, and replay them against rules. Pure."""

from __future__ import annotations

import functools
import ipaddress
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from trivet.node.services.guard import rule_set
from trivet.node.services.guard.patterns import route_of, routes_expression
from trivet.node.services.guard.request_log import Request
from trivet.node.services.guard.rule_set import Rule

LISTED = 200
"""Each machine reports this many of the most frequent values."""
IPV6_PREFIX = 64
"""Limits count such a network as one client."""


def summarize(requests: Iterable[Request]) -> dict[str, Any]:
    """Return the numbers of requests and of refusals, in total and by client, user agent, path and rule."""
    total: dict[str, Counter[str]] = defaultdict(Counter)
    refused: dict[str, Counter[str]] = defaultdict(Counter)
    for request in requests:
        keys = {"all": "", "clients": request.client, "agents": request.agent, "paths": request.path}
        for name, key in keys.items():
            total[name][key] += request.origin != "edge"
            refused[name][key] += bool(request.refused)
        if rule := request.refused or request.watched:
            total["rules"][rule] += bool(request.refused) or request.origin != "edge"
            refused["rules"][rule] += bool(request.refused)
    return {
        name: {key: [count, refused[name][key]] for key, count in counter.most_common(LISTED)}
        for name, counter in total.items()
    }


def replay(rules: Sequence[Rule], requests: Iterable[Request]) -> dict[str, Any]:
    """Count the requests that the rules would refuse.

    A limit depends on all nodes, so for those ``counters`` has the requests of each key and period.
    """
    tests = [_test_of(rule) for rule in rules]
    limits = {rule.id: rule for rule in rules if rule.kind == rule_set.LIMIT}
    counters: dict[str, Counter[str]] = {name: Counter() for name in limits}
    result = Counter(dict.fromkeys(("requests", "refused", "proxied"), 0))
    for request in requests:
        # Only the nodes see how many requests run at once.
        if rule_set.ANONYMOUS in limits and rule_set.ANONYMOUS in (request.watched, request.refused):
            result["refused"] += 1
        if request.origin == "edge":
            continue
        result.update(requests=1, refused=any(test(request) for test in tests), proxied=request.origin == "proxy")
        for name, key in ((request.limit, _counted_as(request.client)), (request.other_limit, request.other_key)):
            if name in limits:
                counters[name][f"{key} {request.at // limits[name].seconds}"] += 1
    return {**result, "counters": counters}


@functools.lru_cache(maxsize=65536)
def _counted_as(client: str) -> str:
    return str(ipaddress.ip_network(f"{client}/{IPV6_PREFIX}", strict=False)) if ":" in client else client


def _test_of(rule: Rule) -> Callable[[Request], object]:
    is_listed = network_test(rule.networks)
    expression = re.compile(routes_expression(rule.routes, exactly=rule.kind == rule_set.PASSWORD))

    def has_route(request: Request) -> bool:
        return bool(rule.routes and expression.search(route_of(request.method, request.path)))

    def has_agent(request: Request) -> bool:
        return any(text.lower() in request.agent.lower() for text in rule.agents)

    tests: dict[str, Callable[[Request], object]] = {
        rule_set.BLOCK: lambda request: not request.trusted and is_listed(request.client),
        rule_set.AGENT: lambda request: not request.trusted and has_agent(request),
        rule_set.DENY: has_route,
        rule_set.ADMIN: lambda request: has_route(request) and not is_listed(request.client),
        rule_set.PASSWORD: lambda request: not request.trusted and not has_route(request),
        rule_set.MAINTENANCE: lambda request: not is_listed(request.client),
    }
    return tests.get(rule.kind, lambda _request: False)


def network_test(networks: Iterable[str]) -> Callable[[str], bool]:
    """Return a test of addresses whose cost does not grow with the number of networks."""
    by_size: dict[tuple[int, int], set[int]] = defaultdict(set)
    for network in map(ipaddress.ip_network, networks):
        host_bits = network.max_prefixlen - network.prefixlen
        by_size[network.version, host_bits].add(int(network.network_address) >> host_bits)

    @functools.cache
    def is_listed(client: str) -> bool:
        address = ipaddress.ip_address(client)
        sizes = (item for item in by_size.items() if item[0][0] == address.version)
        return any(int(address) >> host_bits in prefixes for (_, host_bits), prefixes in sizes)

    return is_listed
