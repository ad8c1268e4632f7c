# SPDX-License-Identifier: GPL-3.0-or-later
"""Move a gateway address between nodes without interrupting connections.

Every node has every gateway address on ``lo`` and listens on it. The *holder* is the node whose keepalived also put it
on the external interface, and therefore answers ARP. A move has two phases. First the old holder forwards new
connections to the new one. Then, once the old holder's own connections have ended, the address moves.

The runner moves ADDRESS from OLD to NEW with these steps, over SSH. OTHERS are the remaining nodes.

1. NEW: ``gateway allow ADDRESS`` makes NEW eligible, in the VRRP state BACKUP.
2. OLD: ``gateway forward ADDRESS NEW_NODE`` sends each new connection to NEW.
3. OLD: ``systemctl reload haproxy`` closes keep-alive connections after their next response. The new worker serves
   OLD's other addresses.
4. OLD: ``gateway connections ADDRESS --wait 50`` waits for connections from before step 2. Any that remain are cut.
5. OTHERS: ``gateway release ADDRESS`` leaves NEW as the only eligible node.
6. OLD: ``gateway release ADDRESS`` sends priority 0, and NEW takes over within milliseconds.
7. NEW: ``gateway take ADDRESS`` waits until NEW holds the address. keepalived sends gratuitous ARP.
8. OLD and OTHERS: ``gateway allow ADDRESS`` makes them eligible for the next failover. A node that is about to stop
   skips this, because its release file is in ``/run``.
9. OLD: ``gateway end ADDRESS`` removes the forward, 1.5 s after step 7, when the gratuitous ARP has been repeated.

To move several addresses, run each step for all of them, and step 3 once. A node that is about to stop moves all
addresses that ``gateway held`` lists. The same steps move an address back to its home node.

To roll back before step 6: on OTHERS ``gateway allow``; on OLD ``gateway retain ADDRESS``, which stops forwarding new
connections; on NEW ``systemctl reload haproxy`` and ``gateway connections ADDRESS --wait 50``; on OLD
``gateway clear ADDRESS``.

Every forward and release has an owner and an expiry in ``/run/trivet/gateway/handover.json``. ``flags expire`` lifts
expired releases. It first retains an expired forward, and later clears it.

Forwarding uses a raw prerouting chain on OLD. It adds the source address and port of every SYN for ADDRESS to a dynamic
set, and marks each packet of those flows without tracking it. A routing rule for the mark and ADDRESS, ahead of the
rule for the ``local`` table, sends the packets to NEW, which replies to the client directly. Conntrack marks would not
work, because OLD sees only one direction of each flow.
"""

from __future__ import annotations

import argparse
import contextlib
import fcntl
import json
import os
import socket
import subprocess
import time
from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group
from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import wait_until
from trivet.node.health.config import GATEWAY_DIRECTORY, NodeConfig
from trivet.node.health.external import NoAnswer
from trivet.node.services.gateway.arrivals import balancer_statistics
from trivet.node.services.gateway.collect import parse_addresses
from trivet.node.specs.gateway import BALANCER, BALANCER_PORTS, MODE

DIRECTORY = GATEWAY_DIRECTORY
SYSCTLS = Path("/proc/sys/net/ipv4")
MARK = 0x7E1
"""The packet mark of forwarded flows. One is enough, because the routing rule also matches the address."""
TABLE_BASE = 2017
"""Routing table of gateway address number n: TABLE_BASE + n."""
RULE_BASE = 10
"""Priority of the routing rule of gateway address number n: RULE_BASE + n."""
LOCAL_RULE_MOVED = 100
"""Priority of the rule of the ``local`` table (else 0) while anything is forwarded."""
FLOW_TIMEOUT_SECONDS = 600
"""A forwarded flow is forgotten after this idle time, which is longer than any HAProxy timeout."""
FLOW_LIMIT = 262_144
"""The maximum number of flows per address. Further connections are not forwarded."""
RETAINED_SECONDS = 120
"""How long forwarded flows continue after an expired forward was retained."""
POLL_SECONDS = 0.02
NFT_TABLE = "inet trivet_handover"
SERVICE_PORTS = (80, 443)
LIVE_STATES = ("established", "syn-recv", "fin-wait-1", "close-wait")
"""States of a TCP connection that would lose data if its packets went to another node."""

Config = Mapping[str, Any]
Record = dict[str, Any]


class GatewayError(AgentError):
    """A gateway command failed."""


def add_commands(subparsers: Subparsers) -> None:
    help_text = "move gateway addresses between nodes, or monitor a balancer"
    add = partial(add_command, add_group(subparsers, "gateway", help_text))
    forward = add("forward", run_forward, "send new connections to the next holder", "address", "next_address")
    release = add("release", run_release, "give up the address and become ineligible for it", "address")
    for command, seconds in ((forward, 600), (release, 900)):
        command.add_argument("--owner", default="operator", help="who is responsible for clearing it (recorded)")
        command.add_argument("--expires", type=float, default=seconds, help="seconds until it expires")
    release.add_argument("--timeout", type=float, default=5.0, help="seconds to wait until the address is gone")
    add("retain", run_retain, "stop forwarding new connections; forwarded ones continue", "address")
    connections = add("connections", run_connections, "count the connections that this node still serves", "address")
    connections.add_argument("--wait", type=float, default=0.0, help="seconds to wait until there are none")
    add("allow", run_allow, "become eligible for the address", "address")
    take = add("take", run_take, "become eligible for the address and wait until this node holds it", "address")
    take.add_argument("--timeout", type=float, default=10.0, help="seconds to wait")
    add("held", run_held, "list the held addresses, and the active forwards and releases")
    balancer = add("balancer", run_balancer, "count the total and open connections from a load balancer")
    balancer.add_argument("--wait", type=float, default=0.0, help="seconds to wait until none is open")
    add("clear", run_clear, "remove a forward completely", "address")
    add(
        "end", run_end, "end a forward gracefully: retain it if the address is held here, otherwise clear it", "address"
    )


def run_forward(args: argparse.Namespace, config: Config) -> Record:
    """Forward new connections for ``args.address`` to the node at ``args.next_address``. Idempotent."""
    number = address_number(config, args.address)
    if args.next_address not in {node["address"] for node in config["nodes"]} - {config["address"]}:
        raise GatewayError(f"{args.next_address} is not the address of another node")
    check_kernel()
    check_listens(args.next_address)
    with locked_state() as state:
        existing = state["forwards"].get(args.address)
        if existing and existing["next"] != args.next_address:
            raise GatewayError(f"{args.address} is already forwarded to {existing['next']}: clear it first")
        record = {"next": args.next_address, "number": number, "retained": False}
        state["forwards"][args.address] = record | ownership(args.owner, args.expires)
        set_routes(state["forwards"], config["interface"])
        execute("nft", "-f", "-", stdin=ruleset(state["forwards"]))
    return {"address": args.address, **state["forwards"][args.address]}


def run_retain(args: argparse.Namespace, config: Config) -> Record:
    """Serve new connections for ``args.address`` locally again. Forwarded connections continue."""
    address_number(config, args.address)
    with locked_state() as state:
        if args.address not in state["forwards"]:
            raise GatewayError(f"{args.address} is not forwarded")
        retain(state["forwards"], args.address)
    return {"address": args.address, **state["forwards"][args.address]}


def run_clear(args: argparse.Namespace, config: Config) -> Record:
    """Remove the forward of ``args.address`` (or ``all``): rules, sets, routes, marks. Idempotent."""
    if args.address != "all":
        address_number(config, args.address)
    with locked_state() as state:
        cleared = [a for a in state["forwards"] if args.address in (a, "all")]
        clear(state["forwards"], cleared, config)
    return {"cleared": cleared, "forwards": state["forwards"]}


def run_end(args: argparse.Namespace, config: Config) -> Record:
    if args.address != "all":
        address_number(config, args.address)
    addresses = [address for address in read_state()["forwards"] if args.address in (address, "all")]
    return {"ended": {address: end_forward(address, config) for address in addresses}}


def run_connections(args: argparse.Namespace, config: Config) -> Record:
    address_number(config, args.address)
    started = time.monotonic()
    count = remaining_connections(args.address, SERVICE_PORTS, args.wait)
    return {"address": args.address, "connections": count, "seconds": elapsed(started)}


def run_balancer(args: argparse.Namespace, config: Config) -> Record:
    node = NodeConfig.from_mapping(config)
    if node.terms[MODE] != BALANCER:
        raise GatewayError(f"{node.label} has no balancer")
    open_connections = remaining_connections("0.0.0.0/0", tuple(BALANCER_PORTS.values()), args.wait)
    try:
        return {**balancer_statistics(node), "connections": open_connections}
    except NoAnswer as error:
        raise GatewayError(f"cannot read the balancer's connections from HAProxy: {error}") from error


def run_release(args: argparse.Namespace, config: Config) -> Record:
    """Give up ``args.address`` until it is allowed again, and wait until it has left the interface."""
    number = address_number(config, args.address)
    started = time.monotonic()
    was_held = args.address in held_addresses(config)
    with locked_state() as state:
        state["releases"][args.address] = {"number": number} | ownership(args.owner, args.expires)
        write_release(number, True)
    if not wait_until(lambda: args.address not in held_addresses(config), args.timeout, POLL_SECONDS):
        raise GatewayError(f"{args.address} is still on {config['interface']}: is keepalived running?")
    return {"address": args.address, "was_held": was_held, "seconds": elapsed(started)}


def run_allow(args: argparse.Namespace, config: Config) -> Record:
    """Become eligible for ``args.address`` (or ``all``) again. This does not take it from its holder."""
    addresses = list(config["gateways"]) if args.address == "all" else [args.address]
    for address in addresses:
        allow(address, address_number(config, address))
    return {"allowed": addresses}


def run_take(args: argparse.Namespace, config: Config) -> Record:
    """Wait until this node holds ``args.address``, which another node has released."""
    started = time.monotonic()
    allow(args.address, address_number(config, args.address))
    if not wait_until(lambda: args.address in held_addresses(config), args.timeout, POLL_SECONDS):
        raise GatewayError(
            f"{args.address} did not move to this node within {args.timeout:g} s: does another node hold it?"
        )
    return {"address": args.address, "seconds": elapsed(started)}


def run_held(_args: argparse.Namespace, config: Config) -> Record:
    return {"held": held_addresses(config), **read_state()}


def end_forward(address: str, config: Config) -> str:
    """End a leftover forward without interrupting clients, and describe what was done.

    If this node holds the address, new connections are served locally, and forwarded ones continue until
    ``flags expire`` clears the forward. Otherwise no packets arrive here, so it is cleared immediately.
    """
    with locked_state() as state:
        record = state["forwards"].get(address)
        if record is None:
            return "already cleared"
        ended = record["retained"] and record["expires"] <= time.time()
        if address in held_addresses(config) and not ended:
            if not record["retained"]:
                record["expires"] = 0.0
                retain(state["forwards"], address)
            return f"stopped forwarding new connections; the forward will be removed in {RETAINED_SECONDS} s"
        clear(state["forwards"], [address], config)
        return "forward removed"


def address_number(config: Config, address: str) -> int:
    """Return a gateway address's number, counted from 1. It equals the number of its home node."""
    gateways = list(config["gateways"])
    if address not in gateways:
        raise GatewayError(f"{address} is not a gateway address; expected one of {', '.join(gateways)}")
    return gateways.index(address) + 1


def check_kernel() -> None:
    """Raise ``GatewayError`` unless the kernel is set up for forwarding, which the role ``gateway`` does."""
    # With early demux, a SYN whose client port left a TIME_WAIT socket here would be dropped instead of forwarded.
    for name, needed in (("ip_forward", "1"), ("tcp_early_demux", "0")):
        if (SYSCTLS / name).read_text(encoding="ascii").strip() != needed:
            raise GatewayError(f"net.ipv4.{name} must be {needed}: apply role gateway to this node first")


def check_listens(node_address: str) -> None:
    try:
        socket.create_connection((node_address, SERVICE_PORTS[0]), timeout=3).close()
    except OSError as error:
        raise GatewayError(f"{node_address}:{SERVICE_PORTS[0]} does not accept connections: {error}") from error


def held_addresses(config: Config) -> list[str]:
    """Return the gateway addresses on the external interface, in configuration order."""
    present = parse_addresses(execute("ip", "-json", "-4", "address", "show", "dev", config["interface"]))
    return [address for address in config["gateways"] if address in present]


def remaining_connections(address: str, ports: tuple[int, ...], wait_seconds: float) -> int:
    """Wait for the local connections to ``address`` to end, and count those that can still carry data."""
    states = [word for state in LIVE_STATES for word in ("state", state)]
    any_port = " or ".join(f"sport = :{port}" for port in ports)

    def count() -> int:
        return len(execute("ss", "-Htn", *states, f"src {address} and ( {any_port} )").splitlines())

    return 0 if wait_until(lambda: not count(), wait_seconds, 0.1) else count()


# ---------------------------------------------------------------- nftables and routing


def ruleset(forwards: Mapping[str, Record], cleared: tuple[int, ...] = ()) -> str:
    """Build the nftables transaction that makes the switchover table match ``forwards``.

    Flow sets are preserved, except for the address numbers in ``cleared``. Without forwards, the table is deleted.
    """
    lines = [f"add table {NFT_TABLE}"]
    if not forwards:
        return "\n".join([*lines, f"delete table {NFT_TABLE}", ""])
    lines += [
        f"add chain {NFT_TABLE} prerouting {{ type filter hook prerouting priority raw; policy accept; }}",
        f"flush chain {NFT_TABLE} prerouting",
    ]
    for number in cleared:
        lines += [*_empty_objects(number), f"delete chain {NFT_TABLE} gateway_{number}"]
        lines += [f"delete set {NFT_TABLE} flows_{number}"]
    ports = ", ".join(str(port) for port in SERVICE_PORTS)
    for address, record in forwards.items():
        number = record["number"]
        chain, flows, flow = f"{NFT_TABLE} gateway_{number}", f"@flows_{number}", "ip saddr . tcp sport . tcp dport"
        change = "delete" if record["retained"] else "update"
        lines += [
            *_empty_objects(number),
            f"add rule {chain} tcp flags & (fin | syn | rst | ack) == syn {change} {flows} {{ {flow} }}",
            f"add rule {chain} {flow} {flows} update {flows} {{ {flow} }} meta mark set {MARK:#x} notrack",
            f"add rule {NFT_TABLE} prerouting ip daddr {address} tcp dport {{ {ports} }} goto gateway_{number}",
        ]
    return "\n".join([*lines, ""])


def _empty_objects(number: int) -> list[str]:
    """Return commands that create an address's set and chain if needed, and flush the chain only."""
    return [
        f"add set {NFT_TABLE} flows_{number} {{ type ipv4_addr . inet_service . inet_service; size {FLOW_LIMIT}; "
        f"flags dynamic, timeout; timeout {FLOW_TIMEOUT_SECONDS}s; }}",
        f"add chain {NFT_TABLE} gateway_{number}",
        f"flush chain {NFT_TABLE} gateway_{number}",
    ]


def set_routes(forwards: Mapping[str, Record], interface: str) -> None:
    """Add the routes and routing rules for the forwards, and move the ``local`` rule after them."""
    rules = rule_priorities()
    if LOCAL_RULE_MOVED not in rules:
        execute("ip", "-4", "rule", "add", "priority", str(LOCAL_RULE_MOVED), "lookup", "local")
    for address, record in forwards.items():
        table, priority = str(TABLE_BASE + record["number"]), RULE_BASE + record["number"]
        execute("ip", "-4", "route", "replace", "default", "via", record["next"], "dev", interface, "table", table)
        if priority not in rules:
            selector = ["fwmark", f"{MARK:#x}", "to", f"{address}/32", "lookup", table]
            execute("ip", "-4", "rule", "add", "priority", str(priority), *selector)
    if 0 in rules:
        execute("ip", "-4", "rule", "delete", "priority", "0", "lookup", "local")


def remove_routes(number: int, last: bool) -> None:
    """Remove the route and rule of one address. After the ``last`` one, move the ``local`` rule back to the top."""
    rules = rule_priorities()
    if last and 0 not in rules:
        execute("ip", "-4", "rule", "add", "priority", "0", "lookup", "local")
    if last and LOCAL_RULE_MOVED in rules:
        execute("ip", "-4", "rule", "delete", "priority", str(LOCAL_RULE_MOVED), "lookup", "local")
    if RULE_BASE + number in rules:
        execute("ip", "-4", "rule", "delete", "priority", str(RULE_BASE + number))
    execute("ip", "-4", "route", "flush", "table", str(TABLE_BASE + number), missing_ok=True)


def rule_priorities() -> set[int]:
    return {int(rule["priority"]) for rule in json.loads(execute("ip", "-json", "-4", "rule", "show"))}


def retain(forwards: dict[str, Record], address: str) -> None:
    """Stop forwarding new connections. Forwarded ones continue for at least RETAINED_SECONDS."""
    expires = max(forwards[address]["expires"], time.time() + RETAINED_SECONDS)
    forwards[address] |= {"retained": True, "expires": expires}
    execute("nft", "-f", "-", stdin=ruleset(forwards))


def clear(forwards: dict[str, Record], addresses: list[str], config: Config) -> None:
    """Remove the forwards of ``addresses``: first the marks, then the routes that need them."""
    numbers = {address: forwards.pop(address)["number"] for address in addresses}
    everything = not forwards
    if numbers or everything:
        execute("nft", "-f", "-", stdin=ruleset(forwards, tuple(numbers.values())))
    leftovers = range(1, len(config["gateways"]) + 1) if everything else numbers.values()
    for number in leftovers:
        remove_routes(number, last=everything)


# ---------------------------------------------------------------- state


@contextlib.contextmanager
def locked_state() -> Iterator[dict[str, dict[str, Record]]]:
    """Yield the active forwards and releases under a lock, and write them back.

    They are also written after an exception, so that partial work is recorded with its expiry and can be cleared.
    """
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    with (DIRECTORY / "handover.lock").open("w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        state = read_state()
        try:
            yield state
        finally:
            write_state(state)


def read_state() -> dict[str, dict[str, Record]]:
    try:
        state: dict[str, dict[str, Record]] = json.loads((DIRECTORY / "handover.json").read_text(encoding="utf-8"))
    except FileNotFoundError:
        return {"forwards": {}, "releases": {}}
    return state


def write_state(state: Mapping[str, Any]) -> None:
    path = DIRECTORY / "handover.json"
    if not any(state.values()):
        path.unlink(missing_ok=True)
        return
    replace_file(path, json.dumps(state, indent=1), sync=False)


def write_release(number: int, released: bool) -> None:
    """Tell keepalived (``track_file``) whether this node gives up gateway address ``number``.

    The file is written in place, because keepalived could read a replaced file as missing.
    """
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    (DIRECTORY / f"{number}.release").write_text("1\n" if released else "0\n", encoding="ascii")


def allow(address: str, number: int) -> None:
    with locked_state() as state:
        state["releases"].pop(address, None)
        write_release(number, False)


def ownership(owner: str, seconds: float) -> Record:
    """Return the owner, start and expiry (epoch seconds) of a new record."""
    now = time.time()
    return {"owner": owner, "since": now, "expires": now + seconds}


# ---------------------------------------------------------------- helpers


def elapsed(started: float) -> float:
    """Return the seconds since ``started`` (monotonic), rounded to milliseconds."""
    return round(time.monotonic() - started, 3)


def execute(*words: str, stdin: str | None = None, missing_ok: bool = False) -> str:
    """Run a command, and return its output. Raise ``GatewayError`` on failure, unless ``missing_ok``."""
    environment = {**os.environ, "PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"}
    result = subprocess.run(words, input=stdin, capture_output=True, text=True, env=environment, check=False)
    if result.returncode and not missing_ok:
        raise GatewayError(f"{' '.join(words)}: {result.stderr.strip() or result.returncode}")
    return result.stdout
