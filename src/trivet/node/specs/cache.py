# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the page cache: Varnish, and the relay that sends each purge to every node."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import (
    Backend,
    Listen,
    Name,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    local_port,
    optional_service,
)

ENABLED = optional_service("cache_enabled", "whether the environment has a page cache")
PORT = Port(
    name="cache_port",
    default=6081,
    what="Varnish; accepts purges from its relay on 127.0.0.1 only",
    listens=(Listen.NODE, Listen.LOCAL),
    peers=(Peer.NODE,),
)
ADMIN_PORT = local_port("cache_admin_port", 6082, "Varnish: `varnishadm`")
ORIGIN_PORT = local_port("cache_origin_port", 8079, "HAProxy → web servers, for Varnish")
PURGE_PORT = local_port("cache_purge_port", 9703, "HAProxy → a purge relay, for the application")
RELAY_PORT = Port(
    name="cache_relay_port", default=9704, what="purge relay", listens=(Listen.NODE,), peers=(Peer.NODE, Peer.CLIENT)
)
CHECK_PAGE = Name(
    name="cache_check_page",
    default="trivet-cache",
    what="path of the health checks between Varnish and HAProxy",
)
INSTANCE_HEADER = Name(
    name="cache_instance_header",
    default="X-Trivet-Instance",
    what="response header in which nginx names the instance that generated a page",
)
SETTINGS_FILE = Place(
    name="cache_settings_file",
    default=Path("/etc/trivet/cache.json"),
    what="0600, written by role `cache`: number of pages to warm, and the CDN token",
)
CANDIDATE_SOCKET = Place(
    name="cache_candidate_socket",
    default=Path("/run/trivet-app/candidate"),
    what="link to a new instance's socket while Varnish fetches pages from it",
)
VARNISH_UNIT, RELAY_UNIT = "varnish", "trivet-purge"
BACKEND = Backend(name="cache", servers=PORT, asks="cache", chooses="by a hash of the path")

SPEC = ServiceSpec(
    service="cache",
    units=(Unit(name=VARNISH_UNIT), Unit(name=RELAY_UNIT)),
    ports=(PORT, ADMIN_PORT, ORIGIN_PORT, PURGE_PORT, RELAY_PORT),
    places=(SETTINGS_FILE, CANDIDATE_SOCKET),
    names=(CHECK_PAGE, INSTANCE_HEADER),
    backends=(BACKEND,),
    drainable=True,
    enabled=ENABLED,
)
