# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent rabbitmq``: manage the local broker. Used by the rabbitmq role and by rollouts."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Mapping
from dataclasses import asdict
from functools import partial
from typing import Any

from trivet.node.common.arguments import Run, Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.services.rabbitmq.broker import as_agent_error
from trivet.node.services.rabbitmq.cluster import Report, local_member, why_cannot_form
from trivet.node.services.rabbitmq.collect import collect
from trivet.node.services.rabbitmq.definitions import Definitions, set_limits

TIMEOUT_SECONDS = 5.0
MIB = 2**20


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "rabbitmq", "manage the local broker")

    def add(name: str, run: Run, help_text: str) -> argparse.ArgumentParser:
        return add_command(commands, name, partial(_run_on_broker, run), help_text)

    add("state", run_state, "print its status, whether it is ready, and the queues that depend on it")
    add("report", run_report, "print its cluster membership, even if it is stopped")
    add("elect", run_elect, "decide whether a new cluster may be formed, from all nodes' reports on standard input")
    add("start", run_start, "start it, and join the other nodes' cluster if it is not a member")
    add("reconnect", run_reconnect, "while it starts, connect it to the members that it has missed")
    add("form", run_form, "form a new single-node cluster")
    add("apply", run_apply, "apply the virtual host, user and policies given as JSON on standard input")
    add("take-part", run_take_part, "leave maintenance mode and rebalance the queue leaders")
    add("grow", run_grow, "add a local replica to every queue")
    settle = add("settle", run_settle, "wait until it is a member with a replica of every queue")
    settle.add_argument("seconds", type=float)
    hand_over = add("hand-over", run_hand_over, "move queue leaders and clients to the other nodes")
    add_seconds(hand_over, "--wait", "time to wait until no queue depends on it")
    limits = add("limits", run_limits, "set its memory and disk limits")
    limits.add_argument("--memory-mib", type=int, required=True)
    limits.add_argument("--disk-mib", type=int, required=True)


def _run_on_broker(run: Run, args: argparse.Namespace, config: Mapping[str, Any]) -> object:
    with as_agent_error():
        return run(args, NodeConfig.from_mapping(config))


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


def run_reconnect(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    return {"connected": list(local_member(config).reconnect_while_starting())}


def run_form(_args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    local_member(config).form()
    return {"formed": True}


def run_settle(args: argparse.Namespace, config: NodeConfig) -> dict[str, Any]:
    if (missing := local_member(config).settle(args.seconds)) is not None:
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
