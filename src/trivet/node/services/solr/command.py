# SPDX-License-Identifier: GPL-3.0-or-later
"""``solr …``: keeps Solr on this node, and gives it the cores of a project."""

from __future__ import annotations

import argparse
import json
import logging
import sys
from collections.abc import Mapping
from typing import Any

from trivet.node.health.config import NodeConfig
from trivet.node.services.solr import cores
from trivet.node.services.solr.supervisor import Keeper
from trivet.node.services.solr.volume import URL, Volume, as_solr
from trivet.node.specs.solr import PROGRAMS, VERSION

SETTLE_SECONDS = 2.5
"""For so long the active node may remember a file of the shared volume as it was."""


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``solr …`` to the agent's command line."""
    commands = subparsers.add_parser("solr", help="Solr").add_subparsers(required=True)
    commands.add_parser("keep", help="run Solr whenever this node has the turn").set_defaults(run=run_keep)
    commands.add_parser("status", help="wait for the active node, and list its cores").set_defaults(run=run_status)
    configure = commands.add_parser("configure", help="create or reload the cores that standard input describes")
    configure.set_defaults(run=run_configure)


def run_keep(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Until systemd says stop."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    Keeper(NodeConfig.from_mapping(config)).run()
    return {}


def run_status(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """By way of this node's HAProxy, as an application asks."""
    serving, failed = cores.status(URL)
    return {"cores": serving, "failed": failed}


def run_configure(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Harmless when they are so."""
    node = NodeConfig.from_mapping(config)
    default = cores.default_of(PROGRAMS.default / node.terms[VERSION])
    return {"changed": as_solr(cores.configure, Volume(node).home, URL, default, json.load(sys.stdin), SETTLE_SECONDS)}
