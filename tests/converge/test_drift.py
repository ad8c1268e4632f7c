# SPDX-License-Identifier: GPL-3.0-or-later
"""A converge runs only the roles that differ, and still repairs drift: `bin/test converge`.

The tests depend on their order.
"""

from __future__ import annotations

import json
from dataclasses import dataclass

import pytest

from tests.failures.commands import Run, healthy, incus, on, trivet
from tests.labs import converged, wait_until_healthy
from trivet.machines.lab import LabState
from trivet.node.agent.drift import RECORD
from trivet.node.specs.files import VOLUME
from trivet.paths import shop_directory

FAULTS = {
    "nginx": ("echo '# edited' >>/etc/nginx/nginx.conf", "! grep -q edited /etc/nginx/nginx.conf"),
    "php_fpm": ("systemctl stop trivet-housekeeping.timer", "systemctl is-active trivet-housekeeping.timer"),
    "database": (
        "mariadb -e 'REVOKE PROCESS ON *.* FROM mysql@localhost'",
        "mariadb -e 'SHOW GRANTS FOR mysql@localhost' | grep -q PROCESS",
    ),
    "files": (
        f"gluster volume set {VOLUME.default} network.ping-timeout 41",
        f"! gluster volume info {VOLUME.default} | grep -q 'ping-timeout: 41'",
    ),
}
"""For each role: a script that causes drift, and one that succeeds once it is repaired."""


@dataclass
class Outcome:
    changed: int
    drift: dict[str, str]
    """The reason for each role."""
    ran_ansible: bool


def converge(lab: LabState, *options: str) -> Outcome:
    run = Run("converge", lab.name, *options)
    assert run.ended() == 0, run.error
    drift = {role: event["reason"] for event in run.events if event["event"] == "drift" for role in event["roles"]}
    print(options, run.events[-1]["seconds"], "s", drift)
    return Outcome(run.events[-1]["changed"], drift, any(event["event"] == "task" for event in run.events))


def recorded(lab: LabState) -> set[tuple[str, ...]]:
    return {
        (node.name, role, check["kind"], check.get("script", check["name"]))
        for node in lab.nodes
        for role, record in json.loads(on(node.name, f"cat {RECORD}")).items()
        for check in record["checks"]
    }


@pytest.fixture(scope="module")
def lab() -> LabState:
    return converged()


def test_reboot_and_further_address_cause_no_drift(lab: LabState) -> None:
    incus("restart", lab.nodes[0].name)
    wait_until_healthy(lab.name)
    # Stands for a gateway address that has moved here.
    on(lab.nodes[1].name, "ip address add 192.0.2.1/32 dev lo")
    assert converge(lab) == Outcome(0, {}, ran_ansible=False)


def test_full_converge_changes_nothing_and_needs_no_check_that_the_first_missed(lab: LabState) -> None:
    first = recorded(lab)
    assert converge(lab, "--full") == Outcome(0, {}, ran_ansible=True)
    assert recorded(lab) - first == set()
    assert not converge(lab).ran_ansible


def test_changed_setting_runs_only_its_role(lab: LabState) -> None:
    (lab.inventory / "group_vars/all/queue.yml").write_text("haproxy_queue_timeout_seconds: 23\n")
    assert converge(lab).drift.keys() == {"haproxy"}
    assert all("timeout queue 23s" in on(node.name, "cat /etc/haproxy/haproxy.cfg") for node in lab.nodes)
    assert not converge(lab).ran_ansible


def test_drift_is_shown_and_then_repaired(lab: LabState) -> None:
    node = lab.nodes[1].name
    for cause, _ in FAULTS.values():
        on(node, cause)
    preview = converge(lab, "--check")
    assert preview.changed > 0 and preview.drift.keys() == FAULTS.keys()
    assert "/etc/nginx/nginx.conf differs" in preview.drift["nginx"]
    assert preview.drift["php_fpm"] == "trivet-housekeeping.timer is not running"
    assert [on(node, f"{is_repaired} >/dev/null || echo no") for _, is_repaired in FAULTS.values()] == ["no\n"] * 4
    assert converge(lab).drift.keys() == FAULTS.keys()
    for _, is_repaired in FAULTS.values():
        on(node, is_repaired)
    assert not converge(lab).ran_ansible


def test_removed_package_is_installed_again(lab: LabState) -> None:
    node = lab.nodes[2].name
    on(node, "dpkg --remove --force-depends logrotate")
    assert converge(lab).changed > 0
    on(node, "logrotate --version")
    assert not converge(lab).ran_ansible


def test_only_the_first_deploy_causes_drift(lab: LabState) -> None:
    trivet("deploy", lab.name, str(shop_directory()), "--yes")
    assert converge(lab).changed == 0
    trivet("redeploy", lab.name, "--yes")
    assert not converge(lab).ran_ansible
    assert healthy(lab.name)
