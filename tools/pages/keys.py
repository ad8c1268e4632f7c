# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the tables of project file keys from the definitions that ``trivet project check`` uses."""

from __future__ import annotations

from collections.abc import Callable

from pages.specs import table
from trivet.release.project.cleaning import METHODS
from trivet.release.project.keys import FILES, Use
from trivet.release.project.stages import VARIABLES


def project_keys(file: str) -> str:
    """Return a table of a file's supported keys, and a list of its ignored keys."""
    parts = [table(("key", "purpose", "refused"), _alike(file, Use.SERVED))]
    if rows := _alike(file, Use.IGNORED):
        lines = (
            f"- {keys}: {purpose}{f'. Refused: {refused}' if refused else ''}\n" for keys, purpose, refused in rows
        )
        parts += ["Ignored, with a warning:\n", "".join(lines)]
    return "\n".join(parts)


def _alike(file: str, use: Use) -> list[tuple[str, str, str]]:
    """Return rows of keys, purpose and rejected values. Keys with the same description share a row."""
    grouped: dict[tuple[str, str], list[str]] = {}
    for group in FILES[file]:
        for key in group.keys:
            if key.use is use:
                path = ".".join(filter(None, (group.path, key.name)))
                purpose = "; ".join(filter(None, (key.what, key.instead)))
                grouped.setdefault((purpose, key.refused), []).append(f"`{path}`")
    return [(", ".join(keys), *description) for description, keys in grouped.items()]


def stage_variables() -> str:
    """Return a table of the ``.magento.env.yaml`` variables, grouped by stages, type and allowed values."""
    grouped: dict[tuple[str, str, str], list[str]] = {}
    for name, variable in VARIABLES.items():
        values = ", ".join(f"`{value}`" for value in variable.allowed if value)
        values = values or " to ".join(map(str, variable.between or ()))
        grouped.setdefault((", ".join(variable.stages), variable.type, values), []).append(f"`{name}`")
    rows = [(*columns, ", ".join(names)) for columns, names in sorted(grouped.items())]
    return table(("stages", "type", "values", "variables"), rows)


def cleaning_methods() -> str:
    """Return a table of the sanitization methods of ``.trivet/cleaning.yaml``."""
    return table(("method", "result"), [(f"`{method}`", result) for method, result in METHODS.items()])


BLOCKS: dict[str, Callable[..., str]] = {
    "project-keys": project_keys,
    "stage-variables": stage_variables,
    "cleaning-methods": cleaning_methods,
}
