# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent rabbitmq``: manage the local broker. Used by the rabbitmq role and by rollouts."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.rabbitmq.broker import BrokerError
from trivet.node.services.rabbitmq.cluster import Report, local_member, why_cannot_form
from trivet.node.services.rabbitmq.collect import collect
from trivet.node.services.rabbitmq.definitions import Definitions, set_limits

TIMEOUT_SECONDS = 5.0
MIB = 2**20


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    commands = subparsers.add_parser("rabbitmq", help="manage the local broker").add_subparsers(required=True)
    for name, run, help_text in (
        ("state", run_state, "print its status, whether it is ready, and the queues that depend on it"),
        ("report", run_report, "print its cluster membership, even if it is stopped"),
        ("elect", run_elect, "decide whether a new cluster may be formed, from all nodes' reports on standard input"),
        ("start", run_start, "start it, and join the other nodes' cluster if it is not a member"),
        ("form", run_form, "form a new single-node cluster"),
        ("apply", run_apply, "apply the virtual host, user and policies given as JSON on standard input"),
        ("take-part", run_take_part, "leave maintenance mode and rebalance the queue leaders"),
        ("grow", run_grow, "add a local replica to every queue"),
    ):
        commands.add_parser(name, help=help_text).set_defaults(run=_wrap_command(run))
    settle = commands.add_parser("settle", help="wait until it is a member with a replica of every queue")
    settle.add_argument("seconds", type=float)
    settle.set_defaults(run=_wrap_command(run_settle))
    hand_over = commands.add_parser("hand-over", help="move queue leaders and clients to the other nodes")
    hand_over.add_argument(
        "--wait", type=float, required=True, metavar="SECONDS", help="time to wait until no queue depends on it"
    )
    hand_over.set_defaults(run=_wrap_command(run_hand_over))
    limits = commands.add_parser("limits", help="set its memory and disk limits")
    limits.add_argument("--memory-mib", type=int, required=True)
    limits.add_argument("--disk-mib", type=int, required=True)
    limits.set_defaults(run=_wrap_command(run_limits))


def _wrap_command(run: Any) -> Any:
    """Wrap a command to parse the node configuration and convert broker failures to AgentError."""

    def wrapper(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
        try:
            result: dict[str, Any] = run(args, NodeConfig.from_mapping(config))
        except (NoAnswer, BrokerError) as error:
            raise AgentError(str(error)) from error
        return result

    return wrapper


def run_state(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    """Return the broker's status. No queue counts as depending on a broker that does not respond."""
    member = local_member(config)
    missing = member.not_ready_reason()
    facts = collect(config, Deadline(TIMEOUT_SECONDS))
    needed_by = member.critical_queues() if facts.error is None and facts.up else []
    return {**asdict(facts), "settled": missing is None, "missing": missing, "needed_by": needed_by}


def run_report(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    return asdict(local_member(config).report())


def run_elect(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    reports = {name: Report.from_dict(item) for name, item in json.load(sys.stdin).items()}
    why_not = why_cannot_form([member.name for member in config.members], reports)
    return {"may_form": why_not is None, "why_not": why_not}


def run_start(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    return {"outcome": local_member(config).start()}


def run_form(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    local_member(config).form()
    return {"formed": True}


def run_settle(args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    settled, missing = local_member(config).settle(args.seconds)
    if not settled:
        raise AgentError(f"RabbitMQ on {config.name} is not ready after {args.seconds:.0f} s: {missing}")
    return {"settled": True}


def run_apply(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    """Apply the definitions. They are read from standard input because they contain a password."""
    return {"changed": Definitions(**json.load(sys.stdin)).apply(local_member(config).broker)}


def run_limits(args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    return {"changed": set_limits(local_member(config).broker, args.memory_mib * MIB, args.disk_mib * MIB)}


def run_hand_over(args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    return dict(local_member(config).enter_maintenance(args.wait))


def run_take_part(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    return dict(local_member(config).leave_maintenance())


def run_grow(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    return {"grown": local_member(config).grow()}
