# SPDX-License-Identifier: GPL-3.0-or-later
"""``flags …``: list and clear the temporary state that Trivet has set on this node.

A timer of the role ``agent`` runs ``flags expire`` every minute, as root, because the daemon lacks the privileges.
A lease vote is not a flag: it is never revoked, and expires within minutes.
"""

from __future__ import annotations

import argparse
from dataclasses import asdict, replace

from trivet.node.agent import lease, units
from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.common.listed_flags import FlagKind, ListedFlag, list_flag_files
from trivet.node.health.config import ANNOUNCED_DIRECTORY, DISABLED_UNITS_DIRECTORY, DRAIN_DIRECTORY, PAUSE_DIRECTORY
from trivet.node.services.parts import parts


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "flags", "manage temporary state on this node")
    add_command(commands, "list", run_list, "list this node's flags and its lease vote")
    clear = add_command(commands, "clear", run_clear, "clear flags")
    clear.add_argument("--owner", help="only flags of this owner")
    clear.add_argument("--kind", choices=tuple(KINDS), help="only flags of this kind")
    clear.add_argument("--all", action="store_true", help="flags of every owner and kind")
    clear.add_argument("--expired", action="store_true", help="only expired flags")
    add_command(commands, "expire", run_expire, "clear expired flags")


def run_list(_args: argparse.Namespace, config: Config) -> Response:
    """List all flags. ``unknown`` holds the error for each kind that could not be read."""
    flags, unknown = list_flags(config)
    return {
        "flags": [{**asdict(flag), "expired": flag.expired} for flag in flags],
        "unknown": unknown,
        "lease": lease.vote(),
    }


def list_flags(config: Config) -> tuple[list[ListedFlag], dict[str, str]]:
    """Return the flags of all kinds, and the error for each kind that could not be read."""
    flags: list[ListedFlag] = []
    unknown: dict[str, str] = {}
    for name, kind in KINDS.items():
        try:
            flags += kind.look(config)
        except (RuntimeError, OSError, ValueError) as error:
            unknown[name] = str(error)
    return flags, unknown


def run_clear(args: argparse.Namespace, config: Config) -> Response:
    """Clear the selected flags. Errors are raised after all other flags have been cleared."""
    if not (args.owner or args.kind or args.all):
        raise AgentError("select flags with --owner OWNER, --kind KIND or --all; `trivet-agent flags list` shows them")
    flags, unknown = list_flags(config)
    selected = [
        flag
        for flag in flags
        if args.owner in (None, flag.owner) and args.kind in (None, flag.kind) and (flag.expired or not args.expired)
    ]
    problems = [f"{kind}: {reason}" for kind, reason in unknown.items() if args.kind in (None, kind)]
    cleared, failed = clear_flags(selected, config)
    if problems := [*problems, *failed]:
        done = "; ".join(f"{item['kind']} {item['subject']}: {item['did']}" for item in cleared) or "nothing"
        raise AgentError(f"{'; '.join(problems)} (done: {done})")
    return {"cleared": cleared, "changed": bool(cleared)}


def clear_flags(flags: list[ListedFlag], config: Config) -> tuple[list[dict[str, str]], list[str]]:
    """Clear flags in order. Return the results and the error messages."""
    cleared, failed = [], []
    for flag in flags:
        try:
            summary = KINDS[flag.kind].undo(flag.subject, config)
        except (RuntimeError, OSError, ValueError) as error:
            failed.append(f"{flag.kind} {flag.subject}: {error}")
        else:
            cleared.append({"kind": flag.kind, "subject": flag.subject, "owner": flag.owner, "did": summary})
    return cleared, failed


def run_expire(_args: argparse.Namespace, config: Config) -> Response:
    """Clear expired flags. Kinds that cannot be read are left for the next run."""
    flags, unknown = list_flags(config)
    cleared, failed = clear_flags([flag for flag in flags if flag.expired], config)
    if failed:
        raise AgentError("; ".join(failed))
    return {"cleared": cleared, "unknown": unknown}


def list_drains(_config: Config) -> list[ListedFlag]:
    flags = list_flag_files(FlagFiles(DRAIN_DIRECTORY), "drain", "no proxy sends new work to {} on this node")
    gateway_effect = "the health page tells the balancer to send no requests to this node"
    return [replace(flag, what=gateway_effect) if flag.subject == "gateway" else flag for flag in flags]


def undo_drain(service: str, _config: Config) -> str:
    return "undrained" if FlagFiles(DRAIN_DIRECTORY).clear(service) else "already cleared"


def list_disabled_units(_config: Config) -> list[ListedFlag]:
    return list_flag_files(FlagFiles(DISABLED_UNITS_DIRECTORY), "unit", "{} is disabled at boot")


def undo_unit(unit: str, _config: Config) -> str:
    """Enable a unit without starting it. Starting a cluster member depends on the others, so a converge does that."""
    return "enabled, not started" if units.enable(unit) else "already cleared"


def list_pauses(_config: Config) -> list[ListedFlag]:
    return list_flag_files(FlagFiles(PAUSE_DIRECTORY), "pause", "the {} does not repair this node")


def undo_pause(name: str, _config: Config) -> str:
    return "repairs resumed" if FlagFiles(PAUSE_DIRECTORY).clear(name) else "already cleared"


def list_announcements(_config: Config) -> list[ListedFlag]:
    return list_flag_files(FlagFiles(ANNOUNCED_DIRECTORY), "announcement", "the {} may return a status other than 200")


def undo_announcement(name: str, _config: Config) -> str:
    return "withdrawn" if FlagFiles(ANNOUNCED_DIRECTORY).clear(name) else "already cleared"


KINDS: dict[str, FlagKind] = {
    "drain": FlagKind(list_drains, undo_drain),
    "unit": FlagKind(list_disabled_units, undo_unit),
    "pause": FlagKind(list_pauses, undo_pause),
    "announcement": FlagKind(list_announcements, undo_announcement),
    **{name: kind for kinds in parts("flags", dict).values() for name, kind in kinds.items()},
}
"""All flag kinds: those of the node, and those that the services declare."""
