# SPDX-License-Identifier: GPL-3.0-or-later
"""A shop on the first machine of a lab, with an inventory from `trivet init`. The other two machines are unused."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.failures.commands import describe_failures, incus, on
from tests.labs import wait_until_healthy
from trivet.api import measured
from trivet.changes.grow.plan import STEP_DESCRIPTIONS, Step
from trivet.containers.power import power_off
from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.probe import ProbeReport

LAB = "growing"
FAILING_SECONDS = 10
STEPS = [step for step in STEP_DESCRIPTIONS if step is not Step.CREATE]
CHECKSUMS = "cd /srv/glusterfs/*/brick && find . -path '*/media/*' -type f -print0 | sort -z | xargs -0 sha256sum"


def wait_for_first_changes(step: Step) -> None:
    """Most steps have changed something after 4 s, but the last ones can end within 3 s."""
    time.sleep(1 if step in (Step.TRAFFIC, Step.HEALTH) else 4)


@dataclass(frozen=True)
class Server:
    lab: LabState
    inventory: Path
    rate: float = 20.0
    workload: str | None = None

    @property
    def env(self) -> str:
        return str(self.inventory)

    @property
    def names(self) -> list[str]:
        return [node.name for node in self.lab.nodes]

    @property
    def init(self) -> list[str]:
        node = ["--node", self.lab.nodes[0].address, "--key", str(self.lab.ssh_key)]
        return ["init", self.env, *node, "--domain", "shop.example", "--build-search"]

    @property
    def grow(self) -> list[str]:
        nodes = [word for node in self.lab.nodes[1:] for word in ("--node", node.address)]
        gateways = [word for address in self.lab.gateways for word in ("--gateway", address)]
        return ["grow", self.env, *nodes, *gateways, "--yes"]

    def add_settings(self, *lines: str) -> None:
        """Add these to the inventory, with the lab's host keys."""
        host_keys = f"ansible_ssh_common_args: -o UserKnownHostsFile={self.lab.ssh_key.with_name('known_hosts')}"
        with (self.inventory / "group_vars" / "all" / "environment.yml").open("a") as settings:
            print(host_keys, *lines, sep="\n", file=settings)

    def load(self) -> Environment:
        return load_environment(self.env)

    def under_load(self, work: Callable[[], object]) -> ProbeReport:
        """Run ``work`` while the probe sends requests to the present addresses, and assert that no order is lost."""
        report, _ = measured(self.load(), self.rate, lambda _listener: work(), contract=self.workload, before=5.0)
        assert report.orders and report.orders.all_found and report.orders.acknowledged > 0, report.orders
        return report

    def assert_serves(self, work: Callable[[], object]) -> None:
        """Run ``work``, in which a node loses power. That may fail the requests of a few seconds."""
        report = self.under_load(work)
        assert report.total.failures <= self.rate * FAILING_SECONDS, describe_failures(report)

    def assert_survives_the_first_node(self) -> None:
        """Cut its power under load. All gateway addresses must serve, and no order may be lost."""
        served = []

        def cut_power() -> None:
            power_off(self.names[0])
            time.sleep(45)
            served.extend(
                subprocess.run(["curl", "-fsm10", "-o/dev/null", f"http://{address}/health_check.php"]).returncode
                for address in self.lab.gateways
            )
            incus("start", self.names[0])
            wait_until_healthy(self.env)

        self.under_load(cut_power)
        assert served == [0, 0, 0]
        assert len({self.status_variable(node, "wsrep_cluster_conf_id") for node in range(3)}) == 1

    def status_variable(self, node: int, name: str) -> str:
        return on(self.names[node], f"mariadb -Ne \"SHOW STATUS LIKE '{name}'\"").split()[-1]

    def assert_equal_bricks(self) -> None:
        first, *others = (on(name, CHECKSUMS).splitlines() for name in self.names)
        assert len(first) > 10 and others == [first, first]
