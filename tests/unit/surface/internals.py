# SPDX-License-Identifier: GPL-3.0-or-later
"""The recorder's only imports from Trivet and from other tests. After a rename, only this file changes."""

from __future__ import annotations

import json
import runpy
import sys

from tests.hetzner.api import TOKEN, Api, served
from tests.hetzner.ground import Ground
from tests.unit.chaos import fake_lab
from tests.unit.health.clusters import healthy
from tests.unit.health.test_web_nodes import WEB, with_web
from tests.unit.probe.shop_server import Fault, ShopServer
from tests.unit.project.shops import shop as write_magento
from tests.unit.rollout import simulation
from trivet.changes.rollout.change import Step
from trivet.changes.rollout.rotations import Rotations
from trivet.chaos import run as chaos_run
from trivet.cli.main import main as trivet
from trivet.errors import RemoteError
from trivet.machines.remote.login import OUTPUT_MARKER
from trivet.node.agent.commands import dispatch as agent
from trivet.node.specs.php import PACKAGE_OF as PHP_EXTENSIONS

__all__ = ["OUTPUT_MARKER", "PHP_EXTENSIONS", "TOKEN", "Fault", "ShopServer", "agent", "trivet", "write_magento"]

CONSOLE_MODULE = "trivet.console.server"
RUNNER_MODULE = "trivet.console_backend.runner"
PROBE_MODULE = "trivet.probe"


def healthy_facts(address, web_node=""):
    """Return the output of `trivet-agent collect` for the environment `test`, optionally with one web node."""
    facts = next(item for item in (with_web() if web_node else healthy()).values() if item.address == address)
    return json.loads(json.dumps(facts.to_dict()).replace(WEB, web_node))


def serve_console(port, address, backend):
    """Run the web server of a grid machine's console, as its unit does."""
    sys.argv = ["console", str(port), address, str(backend)]
    sys.modules.pop(CONSOLE_MODULE, None)
    runpy.run_module(CONSOLE_MODULE, run_name="__main__")


def fake_hetzner(clock):
    return served(Api(Ground(), clock))


class SimulatedCluster:
    """Runs all subsequent rollouts on the simulated cluster."""

    def __init__(self):
        self._world = simulation.World()
        init = Rotations.__init__
        Rotations.__init__ = lambda rotations, environment, listener=lambda event: None, stop=None, connect=None: init(
            rotations, environment, listener, stop, simulation.Handle(self._world)
        )

    def fail_next_drain(self):
        self._world.fails["node-3", Step.DRAIN] = RemoteError("the drain failed")


def simulate_chaos(folder):
    """Run all later chaos scenarios on the fake lab, which is unhealthy while a node has no power."""
    world = fake_lab.FakeLab(folder)
    world.ground.power_off = lambda nodes: world.ground.set_broken(True)
    world.ground.power_on = lambda nodes: world.ground.set_broken(False)
    chaos_run._build_dependencies = lambda *arguments: world.parts
