# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of all ``trivet`` commands. Only the modules of the requested command are imported."""

from __future__ import annotations

import ast
import importlib
import inspect
import re
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple

import typer
from typer.core import TyperCommand

from trivet.cli.parsing import PlainCommand, PlainGroup

SETUP = "Setup"
DEPLOYMENT = "Deployment"
APPLICATION = "Application"
DATA = "Data"
BRANCHES = "Branches"
CLUSTER = "Cluster"
MONITORING = "Monitoring"
MAINTENANCE = "Maintenance"


class Command(NamedTuple):
    """A top-level command.

    Attributes:
        panel: its section in the help. Without one, the command is hidden.
        target: ``module.name`` in this package, of a function or a ``typer.Typer``.
        subcommands: the targets of further subcommands, by name.
        summary: the help of a group that has no target.
    """

    panel: str | None
    target: str = ""
    subcommands: Mapping[str, str] = MappingProxyType({})
    summary: str = ""


def _group(panel: str, summary: str, **subcommands: str) -> Command:
    return Command(panel, "", {name.replace("_", "-"): target for name, target in subcommands.items()}, summary)


COMMANDS = {
    "init": Command(SETUP, "init.init"),
    "doctor": Command(SETUP, "doctor.doctor"),
    "converge": Command(SETUP, "converge.converge"),
    "destroy": Command(SETUP, "destroy.destroy"),
    "lab": Command(SETUP, "lab.app"),
    "deploy": Command(DEPLOYMENT, "deploy.deploy"),
    "redeploy": Command(DEPLOYMENT, "deploy.redeploy"),
    "rollback": Command(DEPLOYMENT, "deploy.rollback"),
    "project": Command(DEPLOYMENT, "project.app"),
    "release": _group(DEPLOYMENT, "Build and list releases.", build="build.build", list="deploy.list_releases"),
    "ssh": Command(APPLICATION, "app_access.ssh"),
    "logs": Command(APPLICATION, "app_access.logs"),
    "relationships": Command(APPLICATION, "app_access.relationships"),
    "tunnel": Command(APPLICATION, "tunnel.tunnel"),
    "variable": Command(APPLICATION, "variable.app"),
    "cron": Command(APPLICATION, "cron.app"),
    "cache": Command(APPLICATION, "cache.app"),
    "guard": Command(APPLICATION, "guard.app", {"changes": "guard_changes.changes", "accept": "guard_changes.accept"}),
    "magento": Command(APPLICATION, "magento.app"),
    "restore": Command(DATA, "restore.restore"),
    "sync": Command(DATA, "sync.synchronize"),
    "db": Command(DATA, "db.app"),
    "export": Command(DATA, "export.app"),
    "mount": Command(DATA, "mount.app"),
    "backup": Command(DATA, "backup.app"),
    "environment": Command(BRANCHES, "environment.app", {"create": "environment.branch"}),
    "grid": Command(BRANCHES, "grid.app"),
    "grow": Command(CLUSTER, "grow.grow"),
    "upscale": Command(CLUSTER, "change.upscale"),
    "node": _group(
        CLUSTER,
        "Resize, restart, patch, upgrade or replace nodes.",
        resize="change.upscale",
        restart="change.restart",
        patch="change.patch",
        upgrade="change.upgrade",
        replace="change.replace",
    ),
    "web": _group(
        CLUSTER,
        "Add and remove web nodes.",
        scale_out="scale.scale_out",
        scale_in="scale.scale_in",
        autoscale="scale.autoscale",
    ),
    "rollout": Command(CLUSTER, "rollout.app"),
    "status": Command(MONITORING, "status.status"),
    "console": Command(MONITORING, "console.console"),
    "metrics": Command(MONITORING, "metrics.metrics"),
    "debug": _group(
        MONITORING,
        "Inspect application errors, request traces and profiles.",
        errors="metrics.errors",
        trace="metrics.trace",
        profile="metrics.profile",
    ),
    "activity": Command(MONITORING, "activity.app", {"runs": "runs.runs", "events": "heal.events"}),
    "recover": Command(MAINTENANCE, "heal.recover"),
    "agent": Command(MAINTENANCE, "heal.app"),
    "lock": _group(
        MAINTENANCE,
        "Run a program under the environment's lease, or remove stale flags.",
        run="lock.exclusive",
        clean="lock.clean",
    ),
    "test": _group(
        MAINTENANCE,
        "Run load and chaos tests, or send test mail and alerts.",
        probe="probe.probe",
        chaos="chaos.chaos",
        mail="mail.send_test_mail",
        alert="alert.send_test_alert",
    ),
    # Internal: services and Git hooks on the grid machine run these.
    "desk": Command(None, "console.desk"),
    "receive": Command(None, "receive.receive_push"),
}


def _alias(deprecated: str, current: str) -> tuple[str, Command]:
    name, _, subcommand = current.partition(" ")
    target = COMMANDS[name].subcommands[subcommand] if subcommand else COMMANDS[name].target
    name, _, subcommand = deprecated.partition(" ")
    return name, Command(None, subcommands={subcommand: target}) if subcommand else Command(None, target)


@cache
def all_commands() -> dict[str, Command]:
    """Return the commands, including the hidden aliases for deprecated spellings."""
    # Imported here because the top-level help does not need the model package, which is slow to load.
    from trivet.model.deprecated_commands import DEPRECATED_COMMANDS

    # A deprecated subcommand of a group that still exists is registered in the group's module.
    aliases = (_alias(old, new) for old, new in DEPRECATED_COMMANDS.items() if old.split()[0] not in COMMANDS)
    return COMMANDS | dict(aliases)


def add(app: typer.Typer, name: str, subcommand: str | None = None) -> None:
    """Import a command and register it. If ``subcommand`` is in the table, its siblings are not imported."""
    command = all_commands()[name]
    target = _load(command.target) if command.target else typer.Typer(help=command.summary, no_args_is_help=True)
    for listed, function in command.subcommands.items():
        requested = subcommand == listed or subcommand not in command.subcommands
        if requested and listed not in {existing.name for existing in target.registered_commands}:
            target.command(listed)(_load(function))
    _register(app, name, target)


def add_summary(app: typer.Typer, name: str) -> None:
    """Register only what the top-level help shows of a command, without importing its module."""
    command = COMMANDS[name]
    if command.panel is None:
        return
    if not command.target:
        _register(app, name, typer.Typer(help=command.summary))
        return
    module, _, attribute = command.target.partition(".")
    source = Path(__file__).with_name(f"{module}.py").read_text(encoding="utf-8")
    # Parse one statement only: parsing whole files would double the time of the help.
    statement = re.search(rf"(?ms)^(def {attribute}\(|{attribute} = ).*?(?=^[^\s)]|\Z)", source)
    match ast.parse(statement[0] if statement else "").body:
        case [ast.FunctionDef() as function]:

            def placeholder() -> None: ...

            placeholder.__doc__ = ast.get_docstring(function)
            _register(app, name, placeholder)
        case [ast.Assign(value=ast.Call(keywords=keywords))]:
            text = next(keyword.value for keyword in keywords if keyword.arg == "help")
            beginning = text.values[0] if isinstance(text, ast.JoinedStr) else text
            _register(app, name, typer.Typer(help=ast.literal_eval(beginning)))
        case _:
            add(app, name)


def _load(target: str) -> Any:
    module, _, attribute = target.partition(".")
    return getattr(importlib.import_module(f"{__package__}.{module}"), attribute)


def _register(app: typer.Typer, name: str, target: typer.Typer | Callable[..., object]) -> None:
    panel = COMMANDS[name].panel if name in COMMANDS else None
    if isinstance(target, typer.Typer):
        app.add_typer(_with_plain_help(target), name=name, cls=PlainGroup, hidden=not panel, rich_help_panel=panel)
    else:
        app.command(name, cls=PlainCommand, help=_help(target), hidden=not panel, rich_help_panel=panel)(target)


def _with_plain_help(commands: typer.Typer) -> typer.Typer:
    for command in commands.registered_commands:
        command.help = _help(command.callback)
        if command.cls in (None, TyperCommand):
            command.cls = PlainCommand
    for group in commands.registered_groups:
        group.cls = PlainGroup
        if group.typer_instance is not None:
            _with_plain_help(group.typer_instance)
    return commands


def _help(function: object) -> str:
    """Join the docstring's lines, so that the terminal wraps them at its own width."""
    return re.sub(r"(?<!\n)\n(?!\n|trivet )", " ", inspect.getdoc(function) or "")
