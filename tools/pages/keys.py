# SPDX-License-Identifier: GPL-3.0-or-later
"""Tables of the keys of a project's files, from the tables that the check itself uses."""

from __future__ import annotations

from collections.abc import Callable

from pages.specs import table
from trivet.release.project.cleaning import METHODS
from trivet.release.project.keys import FILES, Use
from trivet.release.project.stages import VARIABLES


def project_keys(file: str) -> str:
    """Every key of a file: a table of those that are served, and a list of the others."""
    parts = [table(("key", "purpose", "refused"), _alike(file, Use.SERVED))]
    if rows := _alike(file, Use.IGNORED):
        lines = (f"- {keys}: {what}{f'. Refused: {refused}' if refused else ''}\n" for keys, what, refused in rows)
        parts += ["Ignored, with a warning:\n", "".join(lines)]
    return "\n".join(parts)


def _alike(file: str, use: Use) -> list[tuple[str, str, str]]:
    """Keys, what they are for, and what is refused. Keys of which the same is said share a row."""
    found: dict[tuple[str, str], list[str]] = {}
    for group in FILES[file]:
        for key in group.keys:
            if key.use is use:
                path = ".".join(filter(None, (group.path, key.name)))
                what = "; ".join(filter(None, (key.what, key.instead)))
                found.setdefault((what, key.refused), []).append(f"`{path}`")
    return [(", ".join(keys), *said) for said, keys in found.items()]


def stage_variables() -> str:
    """Every variable of ``.magento.env.yaml``, by its stages and its type."""
    found: dict[tuple[str, str, str], list[str]] = {}
    for name, variable in VARIABLES.items():
        values = ", ".join(f"`{value}`" for value in variable.allowed if value)
        values = values or " to ".join(map(str, variable.between or ()))
        found.setdefault((", ".join(variable.stages), variable.type, values), []).append(f"`{name}`")
    rows = [(*said, ", ".join(names)) for said, names in sorted(found.items())]
    return table(("stages", "type", "values", "variables"), rows)


def cleaning_methods() -> str:
    """Every method of ``.trivet/cleaning.yaml``."""
    return table(("method", "result"), [(f"`{method}`", what) for method, what in METHODS.items()])


BLOCKS: dict[str, Callable[..., str]] = {
    "project-keys": project_keys,
    "stage-variables": stage_variables,
    "cleaning-methods": cleaning_methods,
}
