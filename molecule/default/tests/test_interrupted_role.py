# SPDX-License-Identifier: GPL-3.0-or-later
"""A role that fails right after it has written its files does the remaining steps in the next converge."""

from __future__ import annotations

import subprocess

import pytest
from testinfra.host import Host

from tests.failures.commands import trivet
from trivet.machines.lab import LabState

WRAPPER = "/usr/local/sbin/systemctl"
FAILING_SYSTEMCTL = """#!/bin/sh
case $1 in daemon-reload | stop | restart | reload) echo "failed by the test" >&2; exit 1 ;; esac
exec /usr/bin/systemctl "$@"
"""
SENTINEL_CONFIGURATION = "/var/lib/redis/sentinel/sentinel.conf"

pytestmark = pytest.mark.long


def fail_a_converge(lab: LabState, node: Host, role: str) -> None:
    node.check_output(f"printf %%s %s >{WRAPPER} && chmod +x {WRAPPER}", FAILING_SYSTEMCTL)
    try:
        command = ["trivet", "converge", lab.name, "--tags", role]
        result = subprocess.run(command, capture_output=True, text=True, timeout=600)
    finally:
        node.check_output(f"rm {WRAPPER}")
    assert result.returncode != 0, result.stdout


@pytest.mark.parametrize(("role", "unit"), [("database", "mariadb"), ("haproxy", "haproxy")])
def test_systemd_reads_a_changed_drop_in(lab: LabState, nodes: list[Host], role: str, unit: str) -> None:
    node, drop_in = nodes[0], f"/etc/systemd/system/{unit}.service.d/trivet.conf"
    node.check_output(f"printf '[Unit]\\nDescription=edited\\n' >>{drop_in} && systemctl daemon-reload")
    fail_a_converge(lab, node, role)
    assert not node.file(drop_in).contains("Description=edited")
    trivet("converge", lab.name, "--tags", role)
    assert node.check_output(f"systemctl show --property Description --value {unit}") != "edited"
    assert node.check_output("ls /etc/trivet/pending-reload") == ""


def test_packaged_sentinel_is_stopped_before_the_first_start(lab: LabState, nodes: list[Host]) -> None:
    """The packaged Sentinel has the port if the node rebooted between the installation and the configuration."""
    node = nodes[0]
    packaged = "valkey-sentinel" if node.exists("valkey-sentinel") else "redis-sentinel"
    trivet("agent", "pause", lab.name, "--for", "15m")
    try:
        node.check_output(
            f"systemctl stop redis-sentinel && rm {SENTINEL_CONFIGURATION} /etc/systemd/system/{packaged}.service"
            f" && systemctl daemon-reload && systemctl start {packaged}"
        )
        fail_a_converge(lab, node, "redis")
        assert node.file(SENTINEL_CONFIGURATION).exists and node.service(packaged).is_running
        trivet("converge", lab.name, "--tags", "redis")
    finally:
        trivet("agent", "resume", lab.name)
    assert '"settled": true' in node.check_output("/usr/local/lib/trivet/redis-node state")
    assert node.check_output("ls /etc/trivet/pending-reload") == ""
