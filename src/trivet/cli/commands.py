# SPDX-License-Identifier: GPL-3.0-or-later
"""All commands of ``trivet``, and where each is written. Only the module of the one that runs is imported."""

from __future__ import annotations

import ast
import importlib
import inspect
import re
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import typer
from typer.core import TyperCommand

from trivet.cli.parsing import PlainCommand, PlainGroup

SET_UP = "Set up and look"
MACHINES = "Change the machines"
APPLICATION = "The application"
DATA = "Data and backups"
REPAIR = "Repair"
MEASURE = "Measure"


class Command(NamedTuple):
    """A function, or a ``typer.Typer`` of further commands."""

    place: str
    """``module.name`` in this package."""
    panel: str
    """The group of the help that lists it."""
    hidden: bool = False


COMMANDS = {
    "lab": Command("lab.app", SET_UP),
    "init": Command("init.init", SET_UP),
    "destroy": Command("destroy.destroy", SET_UP),
    "doctor": Command("doctor.doctor", SET_UP),
    "converge": Command("converge.converge", SET_UP),
    "status": Command("status.status", SET_UP),
    "console": Command("console.console", SET_UP),
    "desk": Command("console.desk", APPLICATION, hidden=True),
    "upscale": Command("change.upscale", MACHINES),
    "restart": Command("change.restart", MACHINES),
    "patch": Command("change.patch", MACHINES),
    "upgrade": Command("change.upgrade", MACHINES),
    "replace": Command("change.replace", MACHINES),
    "scale-out": Command("scale.scale_out", MACHINES),
    "scale-in": Command("scale.scale_in", MACHINES),
    "autoscale": Command("autoscale.autoscale", MACHINES),
    "deploy": Command("deploy.deploy", APPLICATION),
    "rollback": Command("deploy.rollback", APPLICATION),
    "redeploy": Command("deploy.redeploy", APPLICATION),
    "releases": Command("deploy.list_releases", APPLICATION),
    "branch": Command("environment.branch", APPLICATION),
    "environment": Command("environment.app", APPLICATION),
    "grid": Command("grid.app", APPLICATION),
    "variable": Command("variable.app", APPLICATION),
    "ssh": Command("app_access.ssh", APPLICATION),
    "logs": Command("app_access.logs", APPLICATION),
    "relationships": Command("app_access.relationships", APPLICATION),
    "cron": Command("cron.app", APPLICATION),
    "cache": Command("cache.app", APPLICATION),
    "mail": Command("mail.app", APPLICATION),
    "db": Command("db.app", DATA),
    "mount": Command("mount.app", DATA),
    "magento": Command("magento.app", DATA),
    "sync": Command("sync.synchronize", DATA),
    "backup": Command("backup.app", DATA),
    "restore": Command("restore.restore", DATA),
    "activity": Command("activity.app", APPLICATION),
    "receive": Command("receive.receive_push", APPLICATION, hidden=True),
    "rotation": Command("rollout.app", MACHINES),
    "runs": Command("runs.runs", SET_UP),
    "clean": Command("clean.clean", REPAIR),
    "exclusive": Command("exclusive.exclusive", REPAIR),
    "project": Command("project.app", APPLICATION),
    "build": Command("build.build", APPLICATION),
    "agent": Command("heal.app", REPAIR),
    "events": Command("heal.events", SET_UP),
    "recover": Command("heal.recover", REPAIR),
    "metrics": Command("metrics.metrics", MEASURE),
    "errors": Command("metrics.errors", MEASURE),
    "trace": Command("metrics.trace", MEASURE),
    "profile": Command("metrics.profile", MEASURE),
    "alert": Command("alert.app", MEASURE),
    "probe": Command("probe.probe", MEASURE),
    "chaos": Command("chaos.chaos", MEASURE),
}


def add(app: typer.Typer, name: str) -> None:
    """Import a command, and give it to the application."""
    module, _, attribute = COMMANDS[name].place.partition(".")
    _register(app, name, getattr(importlib.import_module(f"{__package__}.{module}"), attribute))


def add_summary(app: typer.Typer, name: str) -> None:
    """Give the application as much of a command as its own help lists, read from the source."""
    module, _, attribute = COMMANDS[name].place.partition(".")
    source = Path(__file__).with_name(f"{module}.py").read_text(encoding="utf-8")
    # One statement is parsed: all files whole take as long as the rest of the help.
    statement = re.search(rf"(?ms)^(def {attribute}\(|{attribute} = ).*?(?=^[^\s)]|\Z)", source)
    match ast.parse(statement[0] if statement else "").body:
        case [ast.FunctionDef() as function]:

            def listed() -> None: ...

            listed.__doc__ = ast.get_docstring(function)
            _register(app, name, listed)
        case [ast.Assign(value=ast.Call(keywords=keywords))]:
            text = next(keyword.value for keyword in keywords if keyword.arg == "help")
            beginning = text.values[0] if isinstance(text, ast.JoinedStr) else text
            _register(app, name, typer.Typer(help=ast.literal_eval(beginning)))
        case _:
            add(app, name)


def _register(app: typer.Typer, name: str, found: typer.Typer | Callable[..., object]) -> None:
    command = COMMANDS[name]
    if isinstance(found, typer.Typer):
        app.add_typer(
            _wrapped_by_terminal(found), name=name, cls=PlainGroup, hidden=command.hidden, rich_help_panel=command.panel
        )
    else:
        app.command(name, cls=PlainCommand, help=_help(found), hidden=command.hidden, rich_help_panel=command.panel)(
            found
        )


def _wrapped_by_terminal(commands: typer.Typer) -> typer.Typer:
    for command in commands.registered_commands:
        command.help = _help(command.callback)
        if command.cls in (None, TyperCommand):
            command.cls = PlainCommand
    for group in commands.registered_groups:
        group.cls = PlainGroup
        if group.typer_instance is not None:
            _wrapped_by_terminal(group.typer_instance)
    return commands


def _help(function: object) -> str:
    """Have a terminal break the lines: those of the source are longer than most terminals are wide."""
    return re.sub(r"(?<!\n)\n(?!\n|trivet )", " ", inspect.getdoc(function) or "")
