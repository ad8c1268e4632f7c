# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes with DNS watchers, and gdnsd or a provider's BIND. Tests move the gateway addresses as keepalived would."""

from __future__ import annotations

import socket
import struct
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.templates.edge import RELEASE, Node, Shop, edge, ip, network, until
from trivet.node.specs.dns import WATCHER_UNIT

GATEWAYS = ("192.0.2.21", "192.0.2.22", "192.0.2.23")
FURTHER = "192.0.2.99"
"""An additional address. The second node serves it in place of another machine."""
ALL = {*GATEWAYS, FURTHER}
ZONE, WWW = "edge.shop.example", "www.edge.shop.example"
ON = {"dns_enabled": True, "dns_zone": ZONE, "dns_names": [WWW], "dns_further_addresses": [FURTHER]}
KEY = "c2VjcmV0IG9mIHRoZSB0ZXN0cywgMzIgYnl0ZXMgISE="
PROVIDER, PROVIDER_PORT = "192.0.2.13", 5300
BY_UPDATE = {
    **ON,
    "dns_publisher": "rfc2136",
    "dns_update_server": PROVIDER,
    "dns_update_port": PROVIDER_PORT,
    "dns_key_name": "trivet",
    "dns_key_secret": KEY,
}
NAMED = f"""
options {{ directory "/tmp"; listen-on port {PROVIDER_PORT} {{ {PROVIDER}; }}; listen-on-v6 {{ none; }};
  recursion no; dnssec-validation no; notify no; }};
controls {{ }};
key trivet {{ algorithm hmac-sha256; secret "{KEY}"; }};
key stranger {{ algorithm hmac-sha256; secret "{KEY}"; }};
zone "{ZONE}" {{ type primary; file "/tmp/zone"; allow-update {{ key trivet; }}; }};
"""
FORMER = "198.51.100.1"
RECORDS = f"$TTL 60\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A {PROVIDER}\nwww A {FORMER}\nalias CNAME www\n"


def addresses(server: str, name: str = WWW, port: int = 53) -> set[str] | None:
    """Return the A records from a server, or None if it does not respond."""
    question = b"".join(bytes([len(label)]) + label for label in f"{name}.".encode().split(b".")) + b"\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as connection:
        connection.settimeout(2)
        try:
            connection.connect((server, port))
            connection.send(struct.pack("!6H", 1, 0, 1, 0, 0, 0) + question)
            answer = connection.recv(512)
        except OSError:
            return None
    # Each record has a compressed name, so it is 16 bytes long.
    first, count = 12 + len(question), int.from_bytes(answer[6:8])
    return {socket.inet_ntoa(answer[end - 4 : end]) for end in range(first + 16, first + 16 * count + 1, 16)}


def at_provider() -> list[set[str] | None]:
    return [addresses(PROVIDER, port=PROVIDER_PORT)]


def at(nodes: Sequence[Node]) -> Callable[[], list[set[str] | None]]:
    return lambda: [addresses(node.address) for node in nodes]


def seconds_until(ask: Callable[[], list[set[str] | None]], wanted: set[str], what: str = "") -> float:
    """Return the seconds until every server returns exactly these addresses. No response may be empty."""
    began = time.monotonic()

    def has_them() -> bool:
        responses = ask()
        assert set() not in responses
        return responses == [wanted] * len(responses)

    until(has_them, 90)
    seconds = time.monotonic() - began
    if what:
        print(f"{RELEASE.name}: {what} after {seconds:.1f} s")
    return seconds


def stays(ask: Callable[[], list[set[str] | None]], wanted: set[str], seconds: float) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        responses = ask()
        assert responses == [wanted] * len(responses)
        time.sleep(0.1)


def address(node: Node, verb: str, *which: str) -> None:
    """Add addresses to a node's interface, or delete them."""
    with network(node.process):
        ip(*(f"address {verb} {one}/32 dev eth0" for one in which))


def start_provider(node: Node) -> None:
    node.write("/named.conf", NAMED)
    node.write("/tmp/zone", RECORDS)
    node.start("named", "named -g -4 -n 1 -c /named.conf")
    until(lambda: at_provider() == [{FORMER}])


def rewatch(nodes: Sequence[Node], **variables: Any) -> None:
    """Reconfigure and restart the watchers."""
    for node in nodes:
        node.configure("dns", **variables)
    for node in nodes:
        node.kill(WATCHER_UNIT)
        node.start(WATCHER_UNIT)


@contextmanager
def watched(folder: Path, **variables: Any) -> Iterator[list[Node]]:
    """Start three nodes, each with its own gateway address, watcher and gdnsd."""
    with edge(folder, Shop(), ["agent", "dns"], **{**ON, **variables}) as nodes:
        for node in nodes:
            start_server(node)
        # As in a first converge, gdnsd runs before its node has the gateway addresses.
        seconds_until(at(nodes), ALL)
        for node, gateway in zip(nodes, GATEWAYS, strict=True):
            with network(node.process):
                Path("/proc/sys/net/ipv4/conf/all/arp_ignore").write_text("1")
                Path("/proc/sys/net/ipv4/conf/all/arp_announce").write_text("2")
                ip(*(f"address add {one}/32 dev lo scope host" for one in GATEWAYS))
            address(node, "add", gateway)
        address(nodes[1], "add", FURTHER)
        for node in nodes:
            node.start(WATCHER_UNIT)
        until(lambda: all(set(node.agent("dns", "status").get("answers", ())) == ALL for node in nodes), 90)
        yield nodes


def start_server(node: Node) -> None:
    """Start gdnsd under its own account, as Debian's unit does."""
    node.run("install", "-d", "-o", "gdnsd", "-m", "0700", "/run/gdnsd").check_returncode()
    capability = "--inh-caps=+net_bind_service --ambient-caps=+net_bind_service"
    node.start("gdnsd", f"setpriv --reuid=gdnsd --regid=gdnsd --clear-groups {capability} gdnsd start")
