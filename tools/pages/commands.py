# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate docs/reference/commands.md: the synopsis, summary and example of every command."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import typer.main

from trivet.cli.main import app

PATH = "docs/reference/commands.md"
HEAD = """<!-- Written by bin/docs from the help in src/trivet/cli. Do not edit. -->

# Commands

`trivet COMMAND --help` explains the options. See also the [exit codes](exit-codes.md).

`ENV` is the path or name of an inventory. A name is searched among the labs, in the current directory, in
`./inventories/`, in `/etc/trivet/inventories/`, and among Trivet's examples. Where `ENV` is the only argument, it
defaults to `$TRIVET_ENV`.
"""


def pages() -> dict[str, str]:
    """Return the page by its path."""
    sections = [_section(path, command) for path, command in _visible_commands("trivet", typer.main.get_command(app))]
    return {PATH: "\n".join([HEAD, *sections])}


def _visible_commands(path: str, command: Any) -> Iterator[tuple[str, Any]]:
    if not hasattr(command, "commands"):
        yield path, command
        return
    for name, child in command.commands.items():
        if not child.hidden:
            yield from _visible_commands(f"{path} {name}", child)


def _section(path: str, command: Any) -> str:
    parameters = [_synopsis(parameter) for parameter in command.params if not getattr(parameter, "hidden", False)]
    summary, *details = (command.help or "").split("\n\n")
    examples = [text.partition(":")[2].strip() for text in details if text.startswith("Example")]
    blocks = [f"## {path}", " ".join(summary.split()), f"`{' '.join([path, *parameters])}`"]
    blocks += [f"Example: `{example.splitlines()[0]}`" for example in examples[:1] if example]
    return "\n\n".join(blocks) + "\n"


def _synopsis(parameter: Any) -> str:
    value = str(parameter.metavar or str(parameter.name).upper())
    if parameter.param_type_name != "option":
        return value if parameter.required or value.startswith("[") else f"[{value}]"
    option = parameter.opts[0] if parameter.is_flag else f"{parameter.opts[0]}={value}"
    return str(option) if parameter.required else f"[{option}]"
