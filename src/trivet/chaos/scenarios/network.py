# SPDX-License-Identifier: GPL-3.0-or-later
"""Network partitions, packet loss and latency between nodes. Clients on the lab host can always reach every node.

Only nftables rules of the ``bridge`` family see traffic between containers. The host's own traffic does not pass the
``forward`` hook, so these rules never affect clients, SSH or the package cache.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from trivet.chaos.delay import delay_begins, delay_ends, delay_obstacle
from trivet.chaos.scenario import FaultInjector, Scenario, Targets, Where

GROUP = "network"
LASTS_SECONDS = 30.0
LIMIT_SECONDS = 240.0
LOSS_PERCENT = 30
DELAY_MILLISECONDS = 200


def scenarios() -> Iterator[Scenario]:
    for name, sentence, where, inject in (
        ("partition-1-2", f"partition {Where.WRITER} from the other two nodes", Where.WRITER, _cut_off),
        ("partition-1-1-1", "partition every node from the others", Where.ALL, _all_apart),
        ("loss", f"drop {LOSS_PERCENT} % of the packets from {Where.WRITER} to its peers", Where.WRITER, _lossy),
    ):
        yield Scenario(name, GROUP, sentence, where, inject, _whole_again, LASTS_SECONDS, LIMIT_SECONDS)
    yield Scenario(
        "latency",
        GROUP,
        f"delay all packets from {Where.WRITER} by {DELAY_MILLISECONDS} ms, including those to clients",
        Where.WRITER,
        _late,
        _in_time,
        LASTS_SECONDS,
        LIMIT_SECONDS,
        obstacle=delay_obstacle,
    )


def ruleset(table: str, rules: Sequence[str]) -> str:
    """Return an nftables script that replaces the table with these bridge forwarding rules."""
    name = f"table bridge {table}"
    chain = "chain forward { type filter hook forward priority 0; policy accept; " + "; ".join(rules) + "; }"
    return f"{name}\ndelete {name}\n{name} {{ {chain}; }}\n"


def between(groups: Sequence[Sequence[str]], verdict: str = "drop") -> list[str]:
    """Return one rule for each ordered pair of port groups."""
    rules = []
    for sender in groups:
        for receiver in groups:
            if sender is not receiver:
                rules.append(f"iifname {_set(sender)} oifname {_set(receiver)} {verdict}")
    return rules


def _set(ports: Sequence[str]) -> str:
    return "{ " + ", ".join(f'"{port}"' for port in ports) + " }"


def _apply(ground: FaultInjector, rules: Sequence[str]) -> None:
    ground.host(["nft", "-f", "-"], stdin=ruleset(ground.table, rules))


def _ports(ground: FaultInjector, nodes: Sequence[str]) -> list[str]:
    return [ground.port(node) for node in nodes]


def _cut_off(ground: FaultInjector, aim: Targets) -> None:
    _apply(ground, between([_ports(ground, aim.victims), _ports(ground, aim.others)]))


def _all_apart(ground: FaultInjector, aim: Targets) -> None:
    _apply(ground, between([[port] for port in _ports(ground, aim.victims)]))


def _lossy(ground: FaultInjector, aim: Targets) -> None:
    one_way = between(
        [_ports(ground, aim.victims), _ports(ground, aim.others)], f"numgen random mod 100 < {LOSS_PERCENT} drop"
    )[:1]
    _apply(ground, one_way)


def _whole_again(ground: FaultInjector, _aim: Targets) -> None:
    ground.allowed(["nft", "delete", "table", "bridge", ground.table])


def _late(ground: FaultInjector, aim: Targets) -> None:
    delay_begins(ground, aim.victim, DELAY_MILLISECONDS)


def _in_time(ground: FaultInjector, aim: Targets) -> None:
    delay_ends(ground, aim.victim)
