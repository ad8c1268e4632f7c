# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent edge`` commands, which run on an edge."""

from __future__ import annotations

import argparse
import asyncio
import logging
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.health.config import NodeConfig
from trivet.node.services.acme.renew import install_certificate
from trivet.node.services.cache import edges, wire
from trivet.node.services.edge.relay import EdgeRelay, request_node


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "edge", "commands for an edge")
    add_command(commands, "relay", run_relay, "run the relay that follows the nodes' purges")
    certificate = add_command(commands, "certificate", run_certificate, "fetch and install the nodes' TLS certificate")
    add_seconds(certificate, "--wait", "time to wait for a node", default=0.0)


def run_relay(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    asyncio.run(EdgeRelay(NodeConfig.from_mapping(config)).serve())
    return {}


def run_certificate(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Fetch the certificate from any node and load it into HAProxy. The key travels only over the edge link."""
    for _ in attempts(args.wait, 0.5):
        try:
            pem = asyncio.run(request_node("own", "CERTIFICATE", {"Proof": edges.link_token()}))["pem"]
        except wire.FAILURES as error:
            failure = error
        else:
            return {"changed": install_certificate(pem)}
    raise AgentError(
        f"this edge cannot reach the nodes ({failure!r}); "
        "allow HTTPS access to edge_origin_addresses, and see journalctl -u haproxy"
    ) from failure
