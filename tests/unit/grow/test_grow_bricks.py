# SPDX-License-Identifier: GPL-3.0-or-later
"""An abort removes the new bricks, whatever state an interrupted addition left them in."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.grow.test_grow_plan import REQUEST, one_node
from trivet.changes.grow import steps
from trivet.changes.grow.inventory import with_new_nodes
from trivet.changes.grow.plan import Step
from trivet.changes.grow.planner import draft_plan
from trivet.errors import ChangeHalted
from trivet.machines.remote import RemoteResult


class Gluster:
    """The nodes, with a volume whose bricks may differ between glusterd's memory and its files."""

    def __init__(self, environment, in_memory, stored, locked=0):
        self.environment, self.in_memory, self.stored, self.locked = environment, in_memory, stored, locked
        self.summaries, self.has_restarted = ["000"], False

    def run(self, node, command, _timeout=0):
        line, output = " ".join(command), ""
        if command[0] == "gluster" and self.locked:
            self.locked -= 1
            return RemoteResult(node.name, 1, "", "Another transaction is in progress for shared")
        if "volume info" in line:
            bricks = self.environment.nodes[: self.in_memory]
            output = "\n".join(f"Brick: {item.address}:/srv/glusterfs/shared/brick" for item in bricks)
        elif command[0] == "cat":
            output = f"type=0\ncount={self.stored}\n"
        elif line == "systemctl restart glusterd":
            self.in_memory = self.stored
        elif "volume heal" in line or "remove-brick" in line:
            assert self.stored == 3, "the volume is not of type replicate"
            if "remove-brick" in line:
                self.in_memory = self.stored = 1
            else:
                counts = self.summaries.pop(0) if len(self.summaries) > 1 else self.summaries[0]
                output = "".join(f"Total Number of entries: {count}\n" for count in counts)
        elif command[0] == "find" and self.has_restarted:
            output = "/run/gluster/vols/shared/brick.pid"
        return RemoteResult(node.name, 0, output, "")

    def run_on(self, nodes, command, timeout=0):
        return [self.run(node, command) for node in nodes]


@pytest.fixture
def growth(tmp_path: Path, monkeypatch):
    """The nodes with three bricks, and a function that aborts the growth."""
    monkeypatch.setattr(steps, "POLL_SECONDS", 0.0)
    environment = one_node(tmp_path)
    plan = draft_plan(environment, REQUEST)
    nodes = Gluster(with_new_nodes(environment, plan), 3, 3)
    return nodes, lambda: steps.GrowSteps(nodes, plan, "anna", lambda *line: None).apply(Step.DETACH)


@pytest.mark.parametrize(("in_memory", "stored", "locked"), [(1, 1, 0), (3, 1, 0), (3, 3, 0), (3, 3, 2)])
def test_one_brick_remains(growth, in_memory, stored, locked):
    nodes, abort = growth
    nodes.in_memory, nodes.stored, nodes.locked = in_memory, stored, locked
    abort()
    assert (nodes.in_memory, nodes.stored) == (1, 1)


@pytest.mark.parametrize(
    ("has_restarted", "summaries"),
    [(False, ["55-"]), (False, ["9--"]), (False, ["033", "000"]), (True, ["003", "030", "700"])],
)
def test_the_bricks_are_removed_once_the_first_has_every_file(growth, has_restarted, summaries):
    nodes, abort = growth
    nodes.has_restarted, nodes.summaries = has_restarted, list(summaries)
    abort()
    assert (nodes.stored, nodes.summaries) == (1, summaries[-1:])


@pytest.mark.parametrize(
    ("has_restarted", "summary", "message"),
    [(False, "-00", "is down"), (False, "", "is down"), (True, "00-", "may have files"), (True, "0--", "touch /etc")],
)
def test_a_brick_that_may_have_the_only_copy_is_not_removed(growth, has_restarted, summary, message):
    nodes, abort = growth
    nodes.has_restarted, nodes.summaries = has_restarted, [summary]
    with pytest.raises(ChangeHalted, match=message):
        abort()
    assert nodes.stored == 3
