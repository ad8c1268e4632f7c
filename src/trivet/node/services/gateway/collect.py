# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the gateway addresses that this node holds, and the state of keepalived and HAProxy."""

from __future__ import annotations

import json
import time
from pathlib import Path

from trivet.node.health.collector import Collect
from trivet.node.health.config import FIREWALL_TABLE, GATEWAY_DIRECTORY, KEEPALIVED_ALIVE, SWITCHOVER_TABLE, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, run, unit_state
from trivet.node.health.facts import Flag
from trivet.node.health.flags import parse_flag
from trivet.node.services.gateway.facts import GatewayFacts


def collect(config: NodeConfig, deadline: Deadline) -> GatewayFacts:
    flags = read_switchover_flags(GATEWAY_DIRECTORY / "handover.json")
    tables = nftables_tables(deadline)
    return GatewayFacts(
        held=held_addresses(config, deadline),
        keepalived=unit_state("keepalived.service", deadline),
        haproxy=unit_state("haproxy.service", deadline),
        handover=SWITCHOVER_TABLE in tables,
        firewall=FIREWALL_TABLE in tables,
        forwards=flags["forwards"],
        releases=flags["releases"],
        keepalived_silent=file_age(KEEPALIVED_ALIVE),
    )


def file_age(path: Path) -> float | None:
    """Return the seconds since a file was modified, or None if it is missing."""
    try:
        return round(max(0.0, time.time() - path.stat().st_mtime), 1)
    except FileNotFoundError:
        return None


def held_addresses(config: NodeConfig, deadline: Deadline) -> tuple[str, ...]:
    """Return the gateway addresses on the node's interface.

    ``lo`` does not count: nodes have the addresses there without answering ARP for them.
    """
    output = run(["ip", "-j", "addr", "show", "dev", config.interface], deadline)
    if output.code != 0:
        raise NoAnswer(f"ip addr: {output.complaint}")
    present = parse_addresses(output.stdout)
    return tuple(address for address in config.gateways if address in present)


def parse_addresses(listing: str) -> frozenset[str]:
    """Parse the addresses in the output of ``ip -j addr``."""
    return frozenset(
        address["local"] for link in json.loads(listing) for address in link.get("addr_info", ()) if "local" in address
    )


def nftables_tables(deadline: Deadline) -> frozenset[tuple[str, ...]]:
    output = run(["nft", "list", "tables"], deadline)
    if output.code != 0:
        raise NoAnswer(f"nft: {output.complaint}")
    return frozenset(tuple(line.split()[1:]) for line in output.stdout.splitlines() if line.startswith("table "))


def read_switchover_flags(path: Path) -> dict[str, dict[str, Flag]]:
    """Read the active forwards and releases by address. The file exists only while there are any."""
    try:
        state = json.loads(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        state = {}
    except ValueError as error:
        raise NoAnswer(f"cannot parse {path}: {error}") from error
    return {
        kind: {address: parse_flag(record) for address, record in state.get(kind, {}).items()}
        for kind in ("forwards", "releases")
    }


COLLECT = Collect(facts=GatewayFacts, full=collect, is_cheap=True)
