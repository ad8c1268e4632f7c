# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the lists of project file keys from the definitions that ``trivet project check`` uses."""

from __future__ import annotations

from collections.abc import Callable

from pages.specs import table
from trivet.release.project.cleaning import METHODS
from trivet.release.project.keys import FILES, Use


def project_keys(file: str) -> str:
    """List a file's supported keys, and then its ignored keys."""
    ignored = _key_list(file, Use.IGNORED)
    return _key_list(file, Use.SERVED) + (f"\nIgnored, with a warning:\n\n{ignored}" if ignored else "")


def _key_list(file: str, use: Use) -> str:
    """List keys with their purpose and refused values. Keys with the same description share an item."""
    grouped: dict[str, list[str]] = {}
    for group in FILES[file]:
        for key in group.keys:
            if key.use is use:
                path = ".".join(filter(None, (group.path, key.name)))
                purpose = "; ".join(filter(None, (key.what, key.instead)))
                description = f"{purpose}. Refused: {key.refused}" if key.refused else purpose
                grouped.setdefault(description, []).append(f"`{path}`")
    return "".join(f"- {', '.join(keys)}: {description}\n" for description, keys in grouped.items())


def cleaning_methods() -> str:
    """Return a table of the sanitization methods of ``.trivet/cleaning.yaml``."""
    return table(("method", "result"), [(f"`{method}`", result) for method, result in METHODS.items()])


BLOCKS: dict[str, Callable[..., str]] = {
    "project-keys": project_keys,
    "cleaning-methods": cleaning_methods,
}
