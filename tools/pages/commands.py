# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/reference/commands.md: every command of ``trivet``, from the help that it prints itself."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

import typer.main

from trivet.cli.main import app

PATH = "docs/reference/commands.md"
HEAD = """<!-- Written by bin/docs from the commands' own help (src/trivet/cli): changes made here are lost. -->

# Commands

`trivet COMMAND --help` prints the same. See also the [exit codes](exit-codes.md) and [how to](../how-to/README.md).

`ENV` is the path of an inventory, or a name. A name is looked up among the labs, in the current folder, in
`./inventories/`, in `/etc/trivet/inventories/`, and among Trivet's own. Set `TRIVET_ENV` to leave `ENV` out where it is
the only argument.

## Arguments and options of many commands
"""
MANY = 4
"""So many commands must have a parameter, with the same help, for it to stand once at the top."""


def pages() -> dict[str, str]:
    """The page, by its path."""
    contexts = list(commands(context_of(typer.main.get_command(app), "trivet")))
    common = common_rows(contexts)
    lines = [HEAD, *common, ""]
    for context in contexts:
        lines += section(context, common)
    return {PATH: "\n".join(lines).rstrip("\n") + "\n"}


def context_of(command: Any, name: str, parent: Any = None) -> Any:
    """The context in which a command would run; untyped, since typer has a click of its own or another's."""
    return command.context_class(command, info_name=name, parent=parent)


def commands(context: Any) -> Iterator[Any]:
    """Every command that does something, in the order of the help; of groups their commands."""
    if not hasattr(context.command, "list_commands"):
        yield context
        return
    for name in context.command.list_commands(context):
        child = context.command.get_command(context, name)
        if not child.hidden:
            yield from commands(context_of(child, name, context))


def parameters(context: Any) -> list[Any]:
    """The parameters that a command's help shows."""
    return [parameter for parameter in context.command.params if not getattr(parameter, "hidden", False)]


def common_rows(contexts: list[Any]) -> list[str]:
    """Rows that many commands have; of a parameter with several meanings, the most frequent one."""
    counted = Counter((spelled(one), row(one)) for context in contexts for one in parameters(context))
    found: dict[str, str] = {}
    for (name, text), count in counted.most_common():
        if count >= MANY:
            found.setdefault(name, text)
    return list(found.values())


def section(context: Any, common: list[str]) -> list[str]:
    """Heading, usage, help and own parameters of one command; the common ones stand in its usage alone."""
    shown = parameters(context)
    own = [one for one in shown if row(one) not in common]
    usage = [context.command_path, *(called(one) for one in shown if not is_option(one))]
    usage += [f"[{spelled(one)}]" for one in shown if is_option(one) and one not in own]
    if any(map(is_option, own)):
        usage.append("[OPTION…]")
    lines = [f"## {context.command_path}", "", f"`{' '.join(usage)}`", ""]
    for paragraph in (context.command.help or "").split("\n\n"):
        lines += [" ".join(paragraph.split()), ""]
    return [*lines, *(row(one) for one in own), ""] if own else lines


def spelled(parameter: Any) -> str:
    """How it is typed."""
    if not is_option(parameter):
        return called(parameter)
    return str(parameter.opts[0]) + ("" if parameter.is_flag else f" {called(parameter)}")


def is_option(parameter: Any) -> bool:
    """Whether it is named on the command line."""
    return bool(parameter.param_type_name == "option")


def called(parameter: Any) -> str:
    """How its value is called."""
    return str(parameter.metavar or str(parameter.name).upper())


def row(parameter: Any) -> str:
    """A row of the list: how it is written, what it is, its default."""
    text = " ".join((parameter.help or "").split())
    written = called(parameter)
    if is_option(parameter):
        written = ", ".join([*parameter.opts, *parameter.secondary_opts])
        if parameter.required:
            text += " Required."
        if not parameter.is_flag:
            written += f" {called(parameter)}"
            if parameter.default not in (None, "", ()):
                text += f" Default: `{as_typed(parameter.default)}`."
    return f"- `{written}`: {text.strip()}"


def as_typed(default: object) -> str:
    """A default as it would be typed."""
    return f"{default:g}" if isinstance(default, float) else str(default)
