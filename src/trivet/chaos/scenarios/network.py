# SPDX-License-Identifier: GPL-3.0-or-later
"""Network partitions, packet loss and latency between nodes. Clients on the lab host can always reach every node.

Only nftables rules of the ``bridge`` family see traffic between containers. The host's own traffic does not pass the
``forward`` hook, so these rules never affect clients, SSH or the package cache.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from itertools import permutations

from trivet.chaos import relay
from trivet.chaos.scenario import FaultInjector, Scenario, Targets, Where
from trivet.machines.lab import chaos_device

GROUP = "network"
DURATION_SECONDS = 30.0
LIMIT_SECONDS = 240.0
LOSS_PERCENT = 30
DELAY_MILLISECONDS = 200
MAX_DELAY_SECONDS = 300
"""The relay exits after this time even if the test run was killed."""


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
        start_delay,
        stop_delay,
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
    pairs = permutations(map(_nft_set, groups), 2)
    return [f"iifname {sender} oifname {receiver} {verdict}" for sender, receiver in pairs]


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
    groups = [_ports(injector, targets.victims), _ports(injector, targets.others)]
    outgoing, _incoming = rules_between(groups, f"numgen random mod 100 < {LOSS_PERCENT} drop")
    _apply(injector, [outgoing])


def _remove_rules(injector: FaultInjector, _targets: Targets) -> None:
    injector.allowed(["nft", "delete", "table", "bridge", injector.table])


def start_delay(injector: FaultInjector, targets: Targets) -> None:
    """Delay everything that the target sends, including to clients. Replaces an existing delay."""
    stop_delay(injector, targets)
    port, address = injector.port(targets.victim), injector.hardware_address(targets.victim)
    program = [sys.executable, "-I", "-S", relay.__file__]
    arguments = [injector.bridge, port, address, chaos_device(injector.bridge), injector.table]
    injector.host([*program, *arguments, str(DELAY_MILLISECONDS), str(MAX_DELAY_SECONDS)])


def stop_delay(injector: FaultInjector, targets: Targets) -> None:
    """Remove the delay. Safe to call if there is none, or if the node is stopped."""
    injector.allowed(["nft", "delete", "table", "netdev", injector.table])
    # Deleting the device also ends the relay process.
    if injector.allowed(["ip", "link", "delete", chaos_device(injector.bridge)]):
        address = injector.hardware_address(targets.victim)
        injector.allowed(["bridge", "fdb", "delete", address, "dev", injector.port(targets.victim), "master"])


def delay_skip_reason(injector: FaultInjector) -> str | None:
    if injector.allowed(["test", "-c", "/dev/net/tun"]):
        return None
    return "this machine has no /dev/net/tun, which is needed to delay packets"
