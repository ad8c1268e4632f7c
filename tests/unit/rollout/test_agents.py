# SPDX-License-Identifier: GPL-3.0-or-later
"""A rollout is refused while a node's agent differs from the controller's."""

from __future__ import annotations

import subprocess
import sys
import zipfile
from pathlib import Path
from typing import Any, cast

import trivet.node.agent
from tests.unit.environments import environment
from tests.unit.rollout.simulation import Handle, World, change_of
from trivet.changes.rollout.agents import PRINT_AGENT_MAIN, foreign_agents
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.rotations import Rotations
from trivet.machines.remote import Nodes, RemoteResult
from trivet.model import Node
from trivet.node.agent import archive
from trivet.node.specs.host import AGENT_ARCHIVE

ROOT = Path(trivet.node.agent.__file__).parents[2]


class Answering:
    """Nodes that return their agent archive's ``__main__.py``."""

    def __init__(self, *results: RemoteResult) -> None:
        self.environment = environment()
        self.results = results

    def run_on(self, _nodes: tuple[Node, ...], command: list[str], timeout: float) -> tuple[RemoteResult, ...]:
        assert "/usr/local/lib/trivet/agent.pyz" in command[-1]
        return self.results


def found(*results: RemoteResult) -> tuple[str, ...]:
    return foreign_agents(cast("Nodes", Answering(*results)))


def test_reports_different_and_missing_agents_but_not_unreachable_nodes() -> None:
    same = RemoteResult("node-1", 0, f"{archive.starter(ROOT)}\n", "")
    other = RemoteResult("node-2", 0, archive.STARTER.format(key="0" * 16), "")
    none = RemoteResult("node-3", 1, "", "No such file or directory")
    silent = RemoteResult.unreachable("node-4", "no route")
    assert found(same, other, none, silent) == ("node-2", "node-3")


def test_query_prints_the_archive_main_module(tmp_path: Path) -> None:
    path = tmp_path / "agent.pyz"
    path.write_bytes(archive.build(ROOT))
    question = PRINT_AGENT_MAIN.replace(str(AGENT_ARCHIVE.default), str(path))
    answer = subprocess.run([sys.executable, "-I", "-S", "-c", question], capture_output=True, text=True, check=True)
    assert answer.stdout.strip() == archive.starter(ROOT).strip()
    assert zipfile.ZipFile(path).testzip() is None


def test_different_agent_refuses_the_change_up_front() -> None:
    plan: Any = Rotations(environment(), connect=Handle(World(foreign_agents=("node-2",)))).plan(change_of(Kind.RESIZE))
    (refusal,) = plan.refusals
    assert "the agent on node-2" in refusal.reason
    assert refusal.next_command.startswith("trivet converge ")


def test_replaced_node_needs_no_agent() -> None:
    plan: Any = Rotations(environment(), connect=Handle(World(foreign_agents=("node-2",)))).plan(
        change_of(Kind.REPLACE, ("node-2",))
    )
    assert plan.refusals == ()
