# SPDX-License-Identifier: GPL-3.0-or-later
"""Drain flags: one file per service, reported to every HAProxy through its agent check.

``/run/trivet/drain`` links to a directory on disk. A node that is drained and then rebooted, as for a resize, stays
drained until it passes its readiness check or the flag expires.
"""

from __future__ import annotations

import argparse
from dataclasses import asdict

from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_flag_options, check_expiry
from trivet.node.common.drain import Drain
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import DRAIN_DIRECTORY, NodeConfig, configured_settings
from trivet.node.services.parts import parts
from trivet.node.specs.registry import DRAINABLE, drainable, terms_of

SERVICES = DRAINABLE


def expand_services(service: str, config: Config) -> tuple[str, ...]:
    return drainable(terms_of(configured_settings(config))) if service == "all" else (service,)


def add_commands(subparsers: Subparsers) -> None:
    drain = add_command(subparsers, "drain", run_drain, "stop every proxy from sending new work to this node")
    drain.add_argument("service", choices=(*SERVICES, "all"))
    add_flag_options(drain, "who drains it")
    undrain = add_command(subparsers, "undrain", run_undrain, "let the proxies send work to this node again")
    undrain.add_argument("service", choices=(*SERVICES, "all"))


def run_drain(args: argparse.Namespace, config: Config) -> Response:
    check_expiry(args.expires)
    services = expand_services(args.service, config)
    preconditions = parts("drain", Drain)
    for service in services:
        if service in preconditions:
            preconditions[service].refuse(NodeConfig.from_mapping(config))
    flags = FlagFiles(DRAIN_DIRECTORY)
    changed = any(flags.get(service) is None for service in services)
    drained = {service: asdict(flags.set(service, args.owner, args.expires)) for service in services}
    return {"drained": drained, "changed": changed}


def run_undrain(args: argparse.Namespace, config: Config) -> Response:
    flags = FlagFiles(DRAIN_DIRECTORY)
    cleared = [service for service in expand_services(args.service, config) if flags.clear(service)]
    return {"undrained": cleared, "changed": bool(cleared)}
