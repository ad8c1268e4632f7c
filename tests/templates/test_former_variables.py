# SPDX-License-Identifier: GPL-3.0-or-later
"""A former variable that nobody took over is refused before anything is touched."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tests.templates.conftest import Environment


def test_the_new_name_is_the_first_problem(production: Environment) -> None:
    node = production.nodes[0]
    others = production.value("base", node, "__base_problems")
    told = production.value("base", node, "__base_problems", glusterfs_volume="media")
    assert told == ["glusterfs_volume was renamed to `files_volume`", *others]
