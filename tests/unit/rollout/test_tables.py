# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan warns about tables that Galera does not replicate consistently."""

from __future__ import annotations

from typing import Any, cast

from tests.unit.environments import environment
from tests.unit.rollout.simulation import Handle, World, change_of
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.rotations import Rotations
from trivet.changes.rollout.tables import table_warnings
from trivet.machines.remote import Nodes, RemoteResult
from trivet.model import Node


class Servers:
    """Nodes of which the first is unreachable."""

    def __init__(self, output: str) -> None:
        self.environment = environment()
        self.output = output
        self.asked: list[str] = []

    def run(self, node: Node, _command: list[str], timeout: float) -> RemoteResult:
        self.asked.append(node.name)
        return RemoteResult(node.name, 1 if node.name == "node-1" else 0, self.output, "")


def warnings(output: str) -> tuple[str, ...]:
    servers = Servers(output)
    found = table_warnings(cast("Nodes", servers))
    assert servers.asked == ["node-1", "node-2"]
    return found


def test_one_warning_per_kind_lists_the_first_tables() -> None:
    rows = [f"shop\tindex_{number}\tMEMORY\t1" for number in range(7)] + ["shop\tlog\tInnoDB\t0"]
    engines, keys = warnings("\n".join(rows))
    assert "shop.index_0 (MEMORY)" in engines and "shop.index_4 (MEMORY) and 2 more" in engines
    assert keys.endswith("shop.log")


def test_no_warning_without_such_tables() -> None:
    assert warnings("") == ()


def test_plan_warns_but_does_not_refuse() -> None:
    world = World(table_warnings=("tables without a primary key: shop.log",))
    plan: Any = Rotations(environment(), connect=Handle(world)).plan(change_of(Kind.RESIZE))
    assert plan.to_dict()["warnings"] == ["tables without a primary key: shop.log"]
    assert plan.refusals == ()
