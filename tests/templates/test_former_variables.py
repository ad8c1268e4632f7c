# SPDX-License-Identifier: GPL-3.0-or-later
"""A deprecated variable that was not migrated is rejected before anything changes."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tests.templates.conftest import Environment


def test_the_new_name_is_the_first_problem(production: Environment) -> None:
    node = production.nodes[0]
    others = production.value("base", node, "__base_problems")
    problems = production.value("base", node, "__base_problems", glusterfs_volume="media")
    assert problems == ["glusterfs_volume was renamed to `files_volume`", *others]
