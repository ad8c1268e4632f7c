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
TRIVIAL_ARGUMENTS = ("", " production", " production --plan", " feature/checkout")


def pages() -> dict[str, str]:
    """Return the page by its path. It has a section for each top-level command."""
    sections: dict[str, list[str]] = {}
    for path, command in _visible_commands("trivet", typer.main.get_command(app)):
        sections.setdefault(path.split()[1], []).append(_entry(path, command))
    return {PATH: "\n".join([HEAD, *(f"## {name}\n\n{''.join(entries)}" for name, entries in sections.items())])}


def _visible_commands(path: str, command: Any) -> Iterator[tuple[str, Any]]:
    if not hasattr(command, "commands"):
        yield path, command
        return
    for name, child in command.commands.items():
        if not child.hidden:
            yield from _visible_commands(f"{path} {name}", child)


def _entry(path: str, command: Any) -> str:
    """Return a list item. Omit an example that shows no more than the synopsis."""
    parameters = [_synopsis(parameter) for parameter in command.params if not getattr(parameter, "hidden", False)]
    summary, *details = (command.help or "").split("\n\n")
    examples = [text.partition(":")[2].strip().partition("\n")[0] for text in details if text.startswith("Example")]
    lines = [f"- `{' '.join([path, *parameters])}`", " ".join(summary.split())]
    lines += [
        f"Example: `{example}`" for example in examples[:1] if example.removeprefix(path) not in TRIVIAL_ARGUMENTS
    ]
    return "\\\n  ".join(lines) + "\n"


def _synopsis(parameter: Any) -> str:
    value = str(parameter.metavar or str(parameter.name).upper())
    if parameter.param_type_name != "option":
        return value if parameter.required or value.startswith("[") else f"[{value}]"
    option = parameter.opts[0] if parameter.is_flag else f"{parameter.opts[0]}={value}"
    return str(option) if parameter.required else f"[{option}]"
