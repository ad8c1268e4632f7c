# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the machine and the agent."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.debian import DEFAULT, RELEASES, by_release
from trivet.node.specs.service_spec import (
    Listen,
    Machines,
    Name,
    NameBy,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    local_port,
    member_port,
)

DEBIAN_RELEASE = Name(
    name="base_debian_release",
    default=DEFAULT.name,
    what="Debian release of the nodes; determines the default package versions",
    setting=True,
    pattern="|".join(RELEASES),
    takes=" or ".join(RELEASES),
)
DEBIAN_VERSION = NameBy(
    name="debian_version",
    default=DEFAULT.version,
    what="version number of the Debian release",
    other=DEBIAN_RELEASE,
    defaults=by_release(lambda release: release.version),
)

SOURCES_DIRECTORY = Path("/etc/apt/sources.list.d")
KEY_EXPIRY_COMMENT = "# Signing key expires: "
"""Precedes the expiry date in a package source's ``.sources`` file."""
KEY_WARNING_DAYS = 30

SSH_PORT = Port(name="ssh_port", default=22, what="SSH", listens=(Listen.ALL,), peers=(Peer.ADMIN,))
AGENT_PORT = Port(
    name="agent_port",
    default=9700,
    what="agent: agent checks from every HAProxy, and requests from other agents",
    listens=(Listen.NODE, Listen.LOCAL),
    peers=(Peer.NODE, Peer.CLIENT, Peer.WEB),
)
AGENT_CHANNEL_PORT = member_port("agent_channel_port", 9701, "healer: signed requests from other healers")
MAIL_PORT = local_port(
    "mail_port",
    25,
    "Postfix, if a relay is configured: accepts the application's mail, and queues it while the relay is down",
)

NODE_FILE = Place(
    name="node_file",
    default=Path("/etc/trivet/node.json"),
    what="0600, written by role `agent`: environment, id, name, address, interface, nodes, gateways, domain, Redis "
    "password, whether the healer runs, and the service settings",
)
PENDING_RESTART_DIRECTORY = Place(
    name="pending_restart_directory",
    default=Path("/etc/trivet/pending-restart"),
    what="one file per service whose changed configuration takes effect at the next rollout",
)
PENDING_RELOAD_DIRECTORY = Place(
    name="pending_reload_directory",
    default=Path("/etc/trivet/pending-reload"),
    what="one file per daemon whose changed configuration takes effect at the next converge",
)
HEAL_FILE = Place(
    name="heal_file",
    default=Path("/etc/trivet/heal.json"),
    what="0600, written by role `agent`: the healers' secret, check intervals and alert receivers",
)
SIZING_FILE = Place(
    name="sizing_file",
    default=Path("/etc/trivet/sizing.json"),
    what="the size that the services are configured for, and the sized variables that the inventory sets",
)
GROWING_FILE = Place(
    name="growing_file",
    default=Path("/etc/trivet/growing"),
    what="empty; exists while `trivet grow` is unfinished, and makes a converge refuse to run",
)
BUILD_BRIDGE = Name(
    name="build_bridge", default="trivet-build", what="the network of build containers, if `trivet` runs on the node"
)
AGENT_PROGRAM = Place(name="agent_program", default=Path("/usr/local/bin/trivet-agent"), what="the agent")
AGENT_ARCHIVE = Place(
    name="agent_archive",
    default=Path("/usr/local/lib/trivet/agent.pyz"),
    what="the agent's zipapp, installed by role `agent`",
)
DRAIN_DIRECTORY = Place(
    name="drain_directory",
    default=Path("/run/trivet/drain"),
    what="one flag per drained service, JSON: owner, since, expires. Links to `/var/lib/trivet/drain`, so that flags "
    "survive a reboot",
)
DRAIN_KEPT_DIRECTORY = Place(
    name="drain_kept_directory", default=Path("/var/lib/trivet/drain"), what="persistent storage of the drain flags"
)
DISABLED_UNITS_DIRECTORY = Place(
    name="disabled_units_directory",
    default=Path("/var/lib/trivet/disabled-units"),
    what="one flag per unit that is disabled at boot, JSON: owner, since, expires",
)
PAUSE_DIRECTORY = Place(
    name="pause_directory",
    default=Path("/var/lib/trivet/pause"),
    what="the flag `agent` pauses the healer, JSON: owner, since, expires",
)
ANNOUNCED_DIRECTORY = Place(
    name="announced_directory",
    default=Path("/var/lib/trivet/announced"),
    what="the flag `application` announces an HTTP status other than 200, JSON: owner, since, expires",
)
LEASE_FILE = Place(name="lease_file", default=Path("/var/lib/trivet/lease.json"), what="this node's vote in the lease")
JOURNAL_DIRECTORY = Place(
    name="journal_directory",
    default=Path("/var/lib/trivet/journals"),
    what="`<journal>.jsonl`: this node's copy of a journal; `<journal>.stop`: a stop request for its runner",
)
EVENTS_DIRECTORY = Place(
    name="events_directory",
    default=Path("/var/lib/trivet/events"),
    what="this node's event journal, `events.jsonl`, `events.1.jsonl` …: at most five files of 1 MiB",
)
HEAL_MEMORY_FILE = Place(
    name="heal_memory_file",
    default=Path("/run/trivet/heal-memory.json"),
    what="the healer's incidents and repair attempts since boot",
)

SPEC = ServiceSpec(
    service="host",
    units=(Unit(name="trivet-agent", machines=Machines.ALL),),
    ports=(SSH_PORT, AGENT_PORT, AGENT_CHANNEL_PORT, MAIL_PORT),
    names=(DEBIAN_RELEASE, DEBIAN_VERSION, BUILD_BRIDGE),
    places=(
        NODE_FILE,
        HEAL_FILE,
        SIZING_FILE,
        GROWING_FILE,
        PENDING_RELOAD_DIRECTORY,
        PENDING_RESTART_DIRECTORY,
        AGENT_PROGRAM,
        AGENT_ARCHIVE,
        DRAIN_DIRECTORY,
        DRAIN_KEPT_DIRECTORY,
        DISABLED_UNITS_DIRECTORY,
        PAUSE_DIRECTORY,
        ANNOUNCED_DIRECTORY,
        LEASE_FILE,
        JOURNAL_DIRECTORY,
        EVENTS_DIRECTORY,
        HEAL_MEMORY_FILE,
    ),
)
