# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrade three nodes from Debian 12 to 13 under load, with two interruptions: `bin/test upgrade`.

TRIVET_UPGRADE_LAB names the lab (default ``upgrade``). It is recreated.
"""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Iterator

import pytest
import yaml

from tests import package_repository
from tests.failures.commands import Run, healthy, on, record, trivet
from tests.labs import converged
from trivet.api import Environment, measured
from trivet.containers.exec import exec_argv
from trivet.machines.lab import LabState
from trivet.node.specs.debian import BOOKWORM, TRIXIE
from trivet.operations.demo_project import copy_demo_shop

RATE = 35.0
NODE_SECONDS = 1800.0
PAUSE_SECONDS = 30.0
"""Long enough for a resumed rollout that did not wait for apt to fail."""
APT_PROCESSES = "--exact 'apt-get|dpkg'"


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabState]:
    """Yield a Debian 12 lab with the demo shop deployed, and a package source that has its PHP for Debian 13."""
    name = os.environ.get("TRIVET_UPGRADE_LAB", "upgrade")
    # A kept lab has already been upgraded.
    trivet("lab", "down", name)
    state = converged(name, "--release", BOOKWORM.name)
    project = copy_demo_shop(BOOKWORM.name, tmp_path_factory.mktemp("project") / "shop")
    trivet("deploy", name, str(project), "--yes", timeout=1800)
    with package_repository.serve() as settings:
        (state.inventory / "group_vars/all/php.yml").write_text(yaml.safe_dump({"php_source": settings["php_source"]}))
        yield state


def test_a_killed_upgrade_is_resumed_and_no_request_fails(lab: LabState) -> None:
    environment = Environment.load(lab.name)
    names = [node.name for node in lab.nodes]
    assert {version(name) for name in names} == {"12"}

    def work() -> None:
        run = Run("node", "upgrade", lab.name, "--release", "trixie", "--yes")
        # The command dies while apt is running on the first node.
        first = next_upgraded_node(run)
        signal_apt_while_python_is_incomplete(first, "STOP")
        run.kill()
        run = Run("rollout", "resume", lab.name)
        assert next_upgraded_node(run) == first
        time.sleep(PAUSE_SECONDS)
        assert run.process.poll() is None, run.error
        on(first, f"pkill --signal CONT {APT_PROCESSES}")

        # apt dies on the second node.
        signal_apt_while_python_is_incomplete(next_upgraded_node(run), "KILL")
        assert run.ended() != 0 and "trivet rollout resume" in run.error, run.error
        run = Run("rollout", "resume", lab.name)
        assert run.ended(len(names) * NODE_SECONDS) == 0, run.error

    report, _ = measured(environment.description, RATE, lambda _listener: work())
    record("Debian 12 to 13, interrupted twice", report)
    assert report.total.failures == 0, report.failures
    assert report.orders.verified and report.orders.found == report.orders.acknowledged > 0
    assert {version(name) for name in names} == {"13"}
    assert {on(name, "dpkg-query --show --showformat='${Version}' opensearch") for name in names} == {
        f"{TRIXIE.opensearch}-1"
    }
    assert LabState.load(lab.name).release == "trixie"
    assert healthy(lab.name)


def test_upgraded_nodes_converge_cleanly(lab: LabState) -> None:
    trivet("converge", lab.name, timeout=1800)
    assert healthy(lab.name)
    for node in lab.nodes:
        assert on(node.name, "systemctl --failed --no-legend --plain") == ""
        assert on(node.name, "dpkg --audit") == ""


def next_upgraded_node(run: Run) -> str:
    """Wait until the upgrade step begins on a node, and return its name."""
    return run.until("step begins", step="upgrade", seconds=NODE_SECONDS)["node"]


def signal_apt_while_python_is_incomplete(node: str, signal: str) -> None:
    """Signal apt and dpkg once the new Python is the default, and before its standard library is unpacked."""
    script = f"""
        until [ /usr/bin/python3 -ef /usr/bin/python3.13 ]; do sleep 0.1; done
        pkill --signal {signal} {APT_PROCESSES} && ! python3 -c 'import shlex'"""
    subprocess.run(exec_argv(node, ["sh", "-c", script]), check=True, timeout=NODE_SECONDS)


def version(node: str) -> str:
    """Return a node's Debian version."""
    return on(node, '. /etc/os-release; printf %s "$VERSION_ID"')
