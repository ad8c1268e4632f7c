# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of DNS: a watcher on each node publishes the healthy addresses in gdnsd or a provider's zone."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import (
    Listen,
    Name,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    member_port,
    optional_service,
)

GDNSD, RFC2136, COMMAND = "gdnsd", "rfc2136", "command"
ENABLED = optional_service("dns_enabled", "whether the nodes publish their healthy addresses in DNS")
PUBLISHER = Name(
    name="dns_publisher",
    default=GDNSD,
    what="how addresses are published: by a name server on each node, by `nsupdate`, or by your own command",
    setting=True,
    changeable=True,
    pattern=f"{GDNSD}|{RFC2136}|{COMMAND}",
    takes=f"{GDNSD}, {RFC2136} or {COMMAND}",
)
PORT = Port(
    name="dns_port",
    default=53,
    what="gdnsd; also listens on the gateway addresses",
    listens=(Listen.NODE,),
    peers=(Peer.PUBLIC,),
    protocols=("tcp", "udp"),
    only=(PUBLISHER, GDNSD),
)
WATCHER_PORT = member_port("dns_watcher_port", 9705, "address watcher: signed report")
SETTINGS_FILE = Place(
    name="dns_settings_file",
    default=Path("/etc/trivet/dns.json"),
    what="0600, written by role `dns`: zone, names, addresses, and the provider's key",
)
ADDRESSES_FILE = Place(
    name="dns_addresses_file",
    default=Path("/run/trivet-dns/addresses"),
    what="the A records of every name, written by the watcher and included in the zone of gdnsd",
)
CHALLENGES_DIRECTORY = Place(
    name="dns_challenges_directory",
    default=ADDRESSES_FILE.default.with_name("challenges"),
    what="one file per ACME challenge that this node needs every gdnsd to serve",
)
CHALLENGE_PROGRAM = Place(
    name="dns_challenge_program",
    default=Path("/usr/local/lib/trivet/dns-challenge"),
    what="the hook with which lego publishes a challenge",
)
SERVER_UNIT, WATCHER_UNIT = "gdnsd", "trivet-dns"

SPEC = ServiceSpec(
    service="dns",
    units=(Unit(name=WATCHER_UNIT), Unit(name=SERVER_UNIT, only=(PUBLISHER, GDNSD))),
    ports=(PORT, WATCHER_PORT),
    places=(SETTINGS_FILE, ADDRESSES_FILE, CHALLENGES_DIRECTORY, CHALLENGE_PROGRAM),
    names=(PUBLISHER,),
    enabled=ENABLED,
    secrets=("dns_secret",),
)
