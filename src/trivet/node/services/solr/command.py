# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent solr``: supervise the local Solr and configure a project's cores."""

from __future__ import annotations

import argparse
import json
import logging
import sys
from collections.abc import Mapping
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group
from trivet.node.health.config import NodeConfig
from trivet.node.services.solr import cores
from trivet.node.services.solr.supervisor import Supervisor
from trivet.node.services.solr.volume import URL, Volume, as_solr
from trivet.node.specs.solr import PROGRAMS, VERSION

SETTLE_SECONDS = 2.5
"""How long the active node may cache an old version of a file on the shared volume."""


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "solr", "manage Solr")
    add_command(commands, "keep", run_keep, "run Solr while this node holds the leader lock")
    add_command(commands, "status", run_status, "wait for the active node, and list its cores")
    add_command(commands, "configure", run_configure, "create or reload the cores given as JSON on standard input")


def run_keep(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Run the supervisor until systemd stops it."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    Supervisor(NodeConfig.from_mapping(config)).run()
    return {}


def run_status(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Query Solr through the local HAProxy, as the application does."""
    serving, failed = cores.status(URL)
    return {"cores": serving, "failed": failed}


def run_configure(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Create or reload the cores. Idempotent."""
    node = NodeConfig.from_mapping(config)
    default = cores.default_configset(PROGRAMS.default / node.terms[VERSION])
    return {"changed": as_solr(cores.configure, Volume(node).home, URL, default, json.load(sys.stdin), SETTLE_SECONDS)}
