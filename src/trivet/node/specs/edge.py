# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of edges: remote machines that cache pages and files in front of the nodes' caches."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import Name, Place, ServiceSpec, optional_service

ENABLED = optional_service(
    "edge_enabled", "whether the nodes accept connections from the machines in the group `trivet_edge`"
)
LINK_FILE = Place(
    name="edge_link_file",
    default=Path("/etc/haproxy/edge.pem"),
    what="0600, on nodes and edges: key and certificate for mutual authentication",
)
LINK_NAME = Name(
    name="edge_link_name", default="trivet-edge.invalid", what="server name (SNI) in an edge's TLS handshake"
)
ADDRESS = Name(name="edge_local_address", default="127.0.0.81", what="where Varnish and the relay of an edge listen")

SPEC = ServiceSpec(
    service="edge", places=(LINK_FILE,), names=(LINK_NAME, ADDRESS), enabled=ENABLED, secrets=("edge_secret",)
)
