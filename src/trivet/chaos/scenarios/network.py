# SPDX-License-Identifier: GPL-3.0-or-later
"""Network partitions, packet loss and latency between nodes. Clients on the lab host can always reach every node.

Only nftables rules of the ``bridge`` family see traffic between containers. The host's own traffic does not pass the
``forward`` hook, so these rules never affect clients, SSH or the package cache.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from trivet.chaos.delay import delay_skip_reason, start_delay, stop_delay
from trivet.chaos.scenario import FaultInjector, Scenario, Targets, Where

GROUP = "network"
DURATION_SECONDS = 30.0
LIMIT_SECONDS = 240.0
LOSS_PERCENT = 30
DELAY_MILLISECONDS = 200


def scenarios() -> Iterator[Scenario]:
    for name, sentence, where, inject in (
        ("partition-1-2", f"partition {Where.WRITER} from the other two nodes", Where.WRITER, _isolate_target),
        ("partition-1-1-1", "partition every node from the others", Where.ALL, _isolate_all),
        ("loss", f"drop {LOSS_PERCENT} % of the packets from {Where.WRITER} to its peers", Where.WRITER, _drop_packets),
    ):
        yield Scenario(name, GROUP, sentence, where, inject, _remove_rules, DURATION_SECONDS, LIMIT_SECONDS)
    yield Scenario(
        "latency",
        GROUP,
        f"delay all packets from {Where.WRITER} by {DELAY_MILLISECONDS} ms, including those to clients",
        Where.WRITER,
        _add_latency,
        _remove_latency,
        DURATION_SECONDS,
        LIMIT_SECONDS,
        obstacle=delay_skip_reason,
    )


def ruleset(table: str, rules: Sequence[str]) -> str:
    """Return an nftables script that replaces the table with these bridge forwarding rules."""
    name = f"table bridge {table}"
    chain = "chain forward { type filter hook forward priority 0; policy accept; " + "; ".join(rules) + "; }"
    return f"{name}\ndelete {name}\n{name} {{ {chain}; }}\n"


def rules_between(groups: Sequence[Sequence[str]], verdict: str = "drop") -> list[str]:
    """Return one rule for each ordered pair of port groups."""
    rules = []
    for sender in groups:
        for receiver in groups:
            if sender is not receiver:
                rules.append(f"iifname {_nft_set(sender)} oifname {_nft_set(receiver)} {verdict}")
    return rules


def _nft_set(ports: Sequence[str]) -> str:
    return "{ " + ", ".join(f'"{port}"' for port in ports) + " }"


def _apply(injector: FaultInjector, rules: Sequence[str]) -> None:
    injector.host(["nft", "-f", "-"], stdin=ruleset(injector.table, rules))


def _ports(injector: FaultInjector, nodes: Sequence[str]) -> list[str]:
    return [injector.port(node) for node in nodes]


def _isolate_target(injector: FaultInjector, targets: Targets) -> None:
    _apply(injector, rules_between([_ports(injector, targets.victims), _ports(injector, targets.others)]))


def _isolate_all(injector: FaultInjector, targets: Targets) -> None:
    _apply(injector, rules_between([[port] for port in _ports(injector, targets.victims)]))


def _drop_packets(injector: FaultInjector, targets: Targets) -> None:
    one_way = rules_between(
        [_ports(injector, targets.victims), _ports(injector, targets.others)],
        f"numgen random mod 100 < {LOSS_PERCENT} drop",
    )[:1]
    _apply(injector, one_way)


def _remove_rules(injector: FaultInjector, _targets: Targets) -> None:
    injector.allowed(["nft", "delete", "table", "bridge", injector.table])


def _add_latency(injector: FaultInjector, targets: Targets) -> None:
    start_delay(injector, targets.victim, DELAY_MILLISECONDS)


def _remove_latency(injector: FaultInjector, targets: Targets) -> None:
    stop_delay(injector, targets.victim)
