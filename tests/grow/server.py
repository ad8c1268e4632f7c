# SPDX-License-Identifier: GPL-3.0-or-later
"""A shop on the first machine of a lab, with an inventory from `trivet init`. The other two machines are unused."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.failures.commands import on
from trivet.api import measured
from trivet.changes.grow.plan import STEP_DESCRIPTIONS, Step
from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.probe import ProbeReport

RATE = 20.0
STEPS = [step for step in STEP_DESCRIPTIONS if step is not Step.CREATE]
CHECKSUMS = "cd /srv/glusterfs/*/brick && find . -path '*/media/*' -type f -print0 | sort -z | xargs -0 sha256sum"


@dataclass(frozen=True)
class Server:
    lab: LabState
    inventory: Path

    @property
    def env(self) -> str:
        return str(self.inventory)

    @property
    def names(self) -> list[str]:
        return [node.name for node in self.lab.nodes]

    @property
    def grow(self) -> list[str]:
        nodes = [word for node in self.lab.nodes[1:] for word in ("--node", node.address)]
        gateways = [word for address in self.lab.gateways for word in ("--gateway", address)]
        return ["grow", self.env, *nodes, *gateways, "--yes"]

    def load(self) -> Environment:
        return load_environment(self.env)

    def under_load(self, work: Callable[[], object]) -> ProbeReport:
        """Run ``work`` while the probe sends requests to the present addresses, and assert that no order is lost."""
        report, _ = measured(self.load(), RATE, lambda _listener: work(), before=5.0)
        assert report.orders and report.orders.all_found and report.orders.acknowledged > 0, report.orders
        return report

    def status_variable(self, node: int, name: str) -> str:
        return on(self.names[node], f"mariadb -Ne \"SHOW STATUS LIKE '{name}'\"").split()[-1]

    def assert_equal_bricks(self) -> None:
        first, *others = (on(name, CHECKSUMS).splitlines() for name in self.names)
        assert len(first) > 10 and others == [first, first]
