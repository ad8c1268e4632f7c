# SPDX-License-Identifier: GPL-3.0-or-later
"""Registry of the bin/docs generators. Add new generators here."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from pages import blocks, commands, deprecated, figures, keys, pictures, python_api, roles, specs, versions
from pages.paths import ROOT

WHOLE_PAGES: tuple[Callable[[], dict[str, str]], ...] = (
    roles.pages,
    commands.pages,
    pictures.pages,
)
"""Each function returns page texts by path, relative to the repository root."""
BLOCKS: dict[str, blocks.Block] = {
    **specs.BLOCKS,
    **keys.BLOCKS,
    "figure": figures.figure,
    "figures": figures.figures,
    "deprecated-commands": deprecated.commands,
    "deprecated-variables": deprecated.variables,
    "role-usage": roles.usage,
    "python-example": python_api.example,
    "python-functions": python_api.functions,
    "python-members": python_api.members,
    "versions": versions.table,
}
"""Block generators by the name used in the marker."""
FOLDERS_OF_PAGES = ("docs/roles",)
"""Directories that contain only generated pages. bin/docs removes obsolete pages from them."""


def wanted() -> dict[str, str]:
    """Return the expected text of every fully or partly generated page, by path."""
    whole_pages = {path: text for generate in WHOLE_PAGES for path, text in generate().items()}
    return {**whole_pages, **dict(_filled(set(whole_pages)))}


def _filled(whole: set[str]) -> Iterator[tuple[str, str]]:
    for page in sorted([*ROOT.glob("docs/**/*.md"), *ROOT.glob("roles/*/README.md"), ROOT / "README.md"]):
        path = page.relative_to(ROOT).as_posix()
        text = page.read_text(encoding="utf-8")
        if path not in whole and blocks.MARK.search(text):
            yield path, blocks.filled(text, path, BLOCKS)
