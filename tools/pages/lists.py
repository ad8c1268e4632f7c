# SPDX-License-Identifier: GPL-3.0-or-later
"""Lists that the code knows: services, verbs of roles, commands of the agent."""

from __future__ import annotations

import argparse
from collections.abc import Iterator

from pages.blocks import Block
from pages.contracts import table
from pages.places import ROOT
from trivet.node.agent.commands import build_parser
from trivet.node.specs.registry import SERVICES


def services() -> str:
    """The services, in the order of ``trivet status``."""
    return ", ".join(f"`{service}`" for service in SERVICES)


def roles_with(verb: str) -> str:
    """The roles that have a verb, or those that lack it where they are fewer. Former names are left out."""
    roles = sorted(path.parents[1] for path in ROOT.glob("roles/*/defaults/main.yml"))
    having = [role.name for role in roles if (role / "tasks" / f"{verb}.yml").is_file()]
    lacking = [role.name for role in roles if role.name not in having]
    if not lacking:
        return "all"
    return f"all but {', '.join(lacking)}" if len(lacking) < len(having) else ", ".join(having)


def agent_commands() -> str:
    """The commands of ``trivet-agent``, each with the words that may follow it."""
    rows = [
        (f"`{name}`", text, ", ".join(f"`{word}`" for word, _, _ in _commands(parser)))
        for name, text, parser in _commands(build_parser())
    ]
    return table(("command", "what", "subcommands"), rows)


def _commands(parser: argparse.ArgumentParser) -> Iterator[tuple[str, str, argparse.ArgumentParser]]:
    # argparse has no public way to its subcommands.
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            texts = {choice.dest: choice.help for choice in action._choices_actions}
            yield from ((name, texts.get(name) or "", inner) for name, inner in action.choices.items())


BLOCKS: dict[str, Block] = {"services": services, "roles-with": roles_with, "agent-commands": agent_commands}
