# SPDX-License-Identifier: GPL-3.0-or-later
"""The tables of variables that an earlier Trivet had."""

from __future__ import annotations

from pages.specs import table
from trivet.model.deprecated_commands import DEPRECATED_COMMANDS
from trivet.node.specs import deprecated


def commands() -> str:
    """List the earlier spellings of commands."""
    return table(("earlier", "current"), [(f"`{old}`", f"`{new}`") for old, new in DEPRECATED_COMMANDS.items()])


def variables() -> str:
    """Those whose value holds, and the others; each with what took its place."""
    renamed: dict[str, str] = {}
    by_role: dict[str, list[str]] = {role: [] for role in deprecated.ROLES}
    for old, new in sorted(deprecated.RENAMED.items()):
        role = next((role for role, now in deprecated.ROLES.items() if old.replace(role, now, 1) == new), None)
        if role:
            by_role[role].append(old)
        else:
            renamed[f"`{old}`"] = f"`{new}`"
    renamed |= {_listed(olds): f"the same, with `{deprecated.ROLES[role]}_`" for role, olds in by_role.items()}
    others: dict[str, list[str]] = {}
    for old, today in (*((old, f"`{new}`") for old, new in deprecated.MERGED.items()), *deprecated.GONE.items()):
        others.setdefault(today, []).append(old)
    return "\n".join(
        (
            table(("still read", "current name"), renamed.items()),
            table(("no longer read", "replacement"), sorted((_listed(olds), today) for today, olds in others.items())),
        )
    )


def _listed(names: list[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)
