# SPDX-License-Identifier: GPL-3.0-or-later
"""A node is drained before it is stopped, and has the requested size afterwards."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from tests.unit.environments import environment
from tests.unit.rollout.simulation import change_of
from trivet.changes.rollout import steps as steps_module
from trivet.changes.rollout.change import TAKE_OUT_STEPS, Kind
from trivet.changes.rollout.steps import NodeSteps
from trivet.errors import ChangeHalted
from trivet.model.size import Size

NODE = "node-2"


class Agents:
    """Proxies have requests on the node until it is drained. The ``busy`` proxy still has them afterwards."""

    def __init__(self, busy="", reported=""):
        self.busy, self.reported, self.drained = busy, reported, set()

    def agent(self, node, *words, timeout=30):
        if words[:2] == ("drain", "all"):
            self.drained.add(node.name)
        done = words[:2] != ("proxy", "wait") or (words[2] in self.drained and node.name != self.busy)
        return {"done": done, "why": "3 connections", "kept": [], "singletons": [], "staying": 0}

    def agents(self, nodes, *words, timeout=30):
        return {node.name: self.agent(node, *words) for node in nodes}

    def run(self, _node, _words):
        return Mock(reached=True, code=0, output=self.reported)

    def disconnect(self, _node):
        pass


@pytest.fixture(autouse=True)
def provider(monkeypatch):
    monkeypatch.setattr(steps_module, "provider_for", lambda *_: Mock(target=lambda _size: Size("12", 4, 16000)))


def steps(agents):
    shop = environment()
    return NodeSteps(shop, agents, None, shop.node(NODE), change_of(Kind.RESIZE), "us", print)


def test_only_the_node_is_drained():
    steps(agents := Agents()).drain()
    assert agents.drained == {NODE}


@pytest.mark.parametrize("busy", ["node-1", NODE, "node-3"])
def test_a_drain_halts_while_any_proxy_uses_the_node(busy):
    with pytest.raises(ChangeHalted, match=f"{busy}: 3 connections"):
        steps(Agents(busy)).drain()


def test_a_lab_node_keeps_its_cpu_priority_while_clients_use_it(monkeypatch):
    """A node that waits for CPU misses VRRP advertisements. Its address then moves, which resets connections."""
    log, shop = Mock(), environment()
    monkeypatch.setattr(steps_module, "GatewayMove", lambda *_: log)
    monkeypatch.setattr(steps_module, "AgentLifecycle", lambda *_: log)
    monkeypatch.setattr(steps_module, "enabled_hooks", lambda _environment: {})
    agents = Agents()
    agents.set_session_enabled = Mock()
    node_steps = NodeSteps(shop, agents, None, shop.node(NODE), change_of(Kind.RESIZE), "us", print, log)
    for step in TAKE_OUT_STEPS[1:]:
        node_steps.apply(step)
    assert [name for name, *_ in log.method_calls] == ["leave", "settle", "lower_node_priority", "attempt"]


def test_a_resize_allows_for_the_memory_of_the_kernel():
    steps(Agents(reported="4\n15700\n")).resize()


@pytest.mark.parametrize(("cpus", "memory_mib"), [(2, 16000), (4, 8000)])
def test_a_resize_that_the_provider_did_not_apply_halts(cpus, memory_mib):
    with pytest.raises(ChangeHalted, match=f"{NODE} has {cpus} CPU and {memory_mib} MiB"):
        steps(Agents(reported=f"{cpus}\n{memory_mib}\n")).resize()
