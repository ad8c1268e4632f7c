# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the tables of deprecated commands and variables."""

from __future__ import annotations

from pages.specs import table
from trivet.model.deprecated_commands import DEPRECATED_COMMANDS
from trivet.node.specs import deprecated


def commands() -> str:
    """Return a table of the deprecated commands and their current spellings."""
    return table(("earlier", "current"), [(f"`{old}`", f"`{new}`") for old, new in DEPRECATED_COMMANDS.items()])


def variables() -> str:
    """Return two tables of deprecated variables with their replacements: those still read, and those ignored."""
    renamed: dict[str, str] = {}
    by_role: dict[str, list[str]] = {role: [] for role in deprecated.ROLES}
    for old, new in sorted(deprecated.RENAMED.items()):
        role = next(
            (role for role, new_role in deprecated.ROLES.items() if old.replace(role, new_role, 1) == new), None
        )
        if role:
            by_role[role].append(old)
        else:
            renamed[f"`{old}`"] = f"`{new}`"
    renamed |= {
        _listed(old_names): f"the same, with `{deprecated.ROLES[role]}_`" for role, old_names in by_role.items()
    }
    removed: dict[str, list[str]] = {}
    for old, replacement in (*((old, f"`{new}`") for old, new in deprecated.MERGED.items()), *deprecated.GONE.items()):
        removed.setdefault(replacement, []).append(old)
    return "\n".join(
        (
            table(("still read", "current name"), renamed.items()),
            table(
                ("no longer read", "replacement"),
                sorted((_listed(old_names), replacement) for replacement, old_names in removed.items()),
            ),
        )
    )


def _listed(names: list[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)
