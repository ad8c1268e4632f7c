# SPDX-License-Identifier: GPL-3.0-or-later
"""When a rollout stops and starts services through the agent, and when it needs Ansible."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor, wait

import pytest
import yaml

from trivet.changes.rollout import lifecycle
from trivet.changes.rollout.change import Change, Kind
from trivet.errors import RemoteError
from trivet.node.agent import lifecycle as on_node
from trivet.node.common.errors import AgentError
from trivet.paths import collection_root


class Node:
    """Stands in for the rollout's context, with a converged node."""

    environment = None

    def __init__(self) -> None:
        self.roles = {role: {"inputs": role, "changed": []} for role in lifecycle.ROLES}
        self.fingerprints = {role: role for role in lifecycle.ROLES}
        self.expressions: list[str] = []
        self.failing = ""
        self.ran: list[str] = []
        self.log: list[str] = []
        self.tell = self.log.append

    def agent(self, _group, command, timeout=30):
        if command == self.failing:
            raise RemoteError(f"{command} failed")
        if command != "check":
            self.ran.append(command)
        return {"roles": self.roles}

    def attempts(self, kind=Kind.RESIZE) -> list[bool]:
        steps = lifecycle.AgentLifecycle(self, Change(kind, ("node-1",)))
        return [steps.attempt(command) for command in ("stop", "start", "join")]


@pytest.fixture
def node(monkeypatch) -> Node:
    made = Node()
    monkeypatch.setattr(lifecycle, "role_fingerprints", lambda *_args: made.fingerprints)
    monkeypatch.setattr(lifecycle, "size_expressions", lambda *_args: made.expressions)
    return made


@pytest.mark.parametrize("kind", Kind)
def test_only_a_resize_or_restart_needs_no_playbook(node, kind) -> None:
    by_agent = kind in (Kind.RESIZE, Kind.RESTART)
    assert node.attempts(kind) == [by_agent] * 3
    assert node.ran == ["stop", "start", "join"] * by_agent
    assert node.log == []


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda node: node.fingerprints.update(redis="new"), "role redis is not converged"),
        (lambda node: node.roles.clear(), "role acme is not converged"),
        (lambda node: node.fingerprints.update(dns=None), "role dns include a lookup"),
        (lambda node: node.roles["nginx"].update(changed=["/etc/nginx/nginx.conf"]), "nginx.conf has changed"),
        (lambda node: node.expressions.append("search_heap_mib"), "computes search_heap_mib"),
        (lambda node: setattr(node, "failing", "check"), "check failed"),
    ],
)
def test_pending_configuration_needs_the_playbooks(node, change, reason) -> None:
    change(node)
    assert node.attempts() == [False] * 3
    assert node.ran == []
    assert len(node.log) == 1 and reason in node.log[0]


def test_playbooks_continue_after_a_failed_step(node) -> None:
    node.failing = "start"
    assert node.attempts() == [True, False, False]
    assert node.log == ["continuing with Ansible: start failed"]


@pytest.mark.parametrize("command", ["start", "join"])
def test_playbooks_continue_after_an_earlier_run(node, command) -> None:
    assert not lifecycle.AgentLifecycle(node, Change(Kind.RESIZE, ("node-1",))).attempt(command)
    assert (node.ran, node.log) == ([], ["continuing with Ansible: an earlier run stopped this node"])


def test_the_check_waits_for_a_running_stop(tmp_path, monkeypatch) -> None:
    stopping, may_end = threading.Event(), threading.Event()

    def slow_stop(_config):
        stopping.set()
        may_end.wait(30)
        raise AgentError("stopped")

    (tmp_path / "nginx").touch()
    monkeypatch.setattr(on_node, "NODE_FILE", tmp_path / "node.json")
    monkeypatch.setattr(on_node, "PENDING_DIRECTORIES", {"reload": tmp_path})
    monkeypatch.setattr(on_node.NodeConfig, "from_mapping", slow_stop)
    with ThreadPoolExecutor() as pool:
        pool.submit(on_node.run_stop, None, {})
        assert stopping.wait(30)
        check = pool.submit(on_node.run_check, None, {})
        is_waiting = not wait([check], 0.2).done
        may_end.set()
    assert is_waiting and "nginx is pending" in str(check.exception())


def test_the_roles_are_those_that_the_playbook_starts() -> None:
    (play,) = yaml.safe_load((collection_root() / "playbooks/rotation/start.yml").read_text())
    assert {role for task in play["tasks"] for role in task.get("loop", ())} == set(lifecycle.ROLES)
