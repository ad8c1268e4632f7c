# SPDX-License-Identifier: GPL-3.0-or-later
"""Drain flags: one file per service, reported to every HAProxy through its agent check.

``/run/trivet/drain`` links to a directory on disk. A node that is drained and then rebooted, as for a resize, stays
drained until it passes its readiness check or the flag expires.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Mapping
from dataclasses import asdict
from typing import Any

from trivet.node.common.drain import Drain
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import DRAIN_DIRECTORY, NodeConfig, configured_settings
from trivet.node.services.parts import parts
from trivet.node.specs.registry import DRAINABLE, drainable, terms_of

SERVICES = DRAINABLE


def expand_services(service: str, config: Mapping[str, Any]) -> tuple[str, ...]:
    return drainable(terms_of(configured_settings(config))) if service == "all" else (service,)


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    drain = subparsers.add_parser("drain", help="stop every proxy from sending new work to this node")
    drain.add_argument("service", choices=(*SERVICES, "all"))
    drain.add_argument("--owner", required=True, help="who drains it (recorded)")
    drain.add_argument("--expires", required=True, type=float, metavar="SECONDS", help="time until it expires")
    drain.set_defaults(run=run_drain)
    undrain = subparsers.add_parser("undrain", help="let the proxies send work to this node again")
    undrain.add_argument("service", choices=(*SERVICES, "all"))
    undrain.set_defaults(run=run_undrain)


def run_drain(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    if args.expires <= 0:
        raise AgentError("--expires must be a positive number of seconds")
    services = expand_services(args.service, config)
    _check_preconditions(services, config)
    flags = FlagFiles(DRAIN_DIRECTORY)
    changed = any(flags.get(service) is None for service in services)
    drained = {service: asdict(flags.set(service, args.owner, args.expires)) for service in services}
    return {"drained": drained, "changed": changed}


def _check_preconditions(services: Iterable[str], config: Mapping[str, Any]) -> None:
    """Raise ``AgentError`` if a service's precondition for draining is not met."""
    preconditions = parts("drain", Drain)
    for service in services:
        if service in preconditions:
            preconditions[service].refuse(NodeConfig.from_mapping(config))


def run_undrain(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    flags = FlagFiles(DRAIN_DIRECTORY)
    cleared = [service for service in expand_services(args.service, config) if flags.clear(service)]
    return {"undrained": cleared, "changed": bool(cleared)}
