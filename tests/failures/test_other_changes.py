# SPDX-License-Identifier: GPL-3.0-or-later
"""Other rollouts under the same load: package upgrades and the replacement of a machine."""

from __future__ import annotations

import json
import shlex
import time
from collections import Counter

import pytest

from tests.failures.commands import Run, describe_failures, healthy, measure, on, record, trivet
from tests.labs import wait_until_healthy
from trivet.api import Environment
from trivet.containers.power import power_off, power_on
from trivet.containers.state import GridNode
from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until
from trivet.node.specs.gateway import CERTIFICATE_FILE
from trivet.node.specs.search import HTTP_PORT
from trivet.paths import shop_directory
from trivet.probe import ProbeReport

PACKAGE = "trivet-failures-example"
REPOSITORY = "/srv/trivet-failures"
FIRST_CRON_SECONDS = 180.0
SEARCH_REMOVAL_SECONDS = 20.0
MISSED_AT_MOST = 2
"""Minutes without a cron run when the node that runs the crons dies."""


def check(report: ProbeReport, lab: LabState, scenario: str) -> None:
    record(scenario, report)
    assert report.total.failures == 0, describe_failures(report)
    assert report.orders.verified and report.orders.found == report.orders.acknowledged > 0
    assert healthy(lab.name)


def publish(node: str, version: str, postinst: str = "") -> None:
    """Publish a version of the package in a repository that is local to the node."""
    on(
        node,
        f"""set -e
        mkdir -p {REPOSITORY}/build/DEBIAN
        printf '%s\\n' 'Package: {PACKAGE}' 'Version: {version}' 'Architecture: all' \\
          'Maintainer: Trivet <root@localhost>' 'Description: example' > {REPOSITORY}/build/DEBIAN/control
        printf '%s\\n' '#!/bin/sh' {shlex.quote(postinst)} > {REPOSITORY}/build/DEBIAN/postinst
        chmod 755 {REPOSITORY}/build/DEBIAN/postinst
        dpkg-deb --build {REPOSITORY}/build {REPOSITORY}/{PACKAGE}_{version}_all.deb >/dev/null
        cd {REPOSITORY}
        for deb in *.deb; do
          dpkg-deb --field "$deb"
          echo "Filename: ./$deb"
          echo "Size: $(stat -c %s "$deb")"
          echo "SHA256: $(sha256sum "$deb" | cut -d' ' -f1)"
          echo
        done > Packages
        echo 'deb [trusted=yes] file:{REPOSITORY} ./' > /etc/apt/sources.list.d/trivet-failures.list""",
    )


def unpublish(node: str) -> None:
    on(node, f"apt-get purge -y -q {PACKAGE}; rm -rf {REPOSITORY} /etc/apt/sources.list.d/trivet-failures.list")


def installed(node: str) -> str:
    return on(node, f"dpkg-query -W -f '${{Version}}' {PACKAGE}")


def cron_runs(node: str, since: int) -> list[tuple[int, str]]:
    """Return the minute since the epoch and the node of each run of the shop's cron, from the minute ``since`` on."""
    query = "SELECT TIMESTAMPDIFF(MINUTE, '1970-01-01 00:00:00', ran_at), node FROM store_cron_run"
    rows = [line.split("\t") for line in on(node, f'mariadb -N -B store -e "{query}"').splitlines()]
    return [(int(minute), name) for minute, name in rows if int(minute) >= since]


def served_certificates(lab: LabState) -> set[str]:
    read = "openssl s_client -connect {}:443 </dev/null 2>/dev/null | openssl x509 -noout -fingerprint"
    return {on(lab.nodes[0].name, read.format(node.address)) for node in lab.nodes}


def install_expiring_certificate(lab: LabState) -> set[str]:
    new = "openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=shop.example -keyout /dev/stdout"
    pem = on(lab.nodes[0].name, new)
    for node in lab.nodes:
        on(node.name, f"echo '{pem}' >{CERTIFICATE_FILE.default} && systemctl reload haproxy")
    return served_certificates(lab)


def obstacle(node: str) -> str:
    """Return why a resize of the node would need Ansible."""
    return json.loads(on(node, "trivet-agent services check || true")).get("error", "")


@pytest.mark.piece(number=6)
def test_packages_are_upgraded_while_the_node_is_drained(environment: Environment, lab: LabState) -> None:
    """The rollout also renews an expiring certificate, on all nodes."""
    node, other = (node.name for node in lab.nodes[:2])
    assert obstacle(other) == ""
    expiring = install_expiring_certificate(lab)
    assert "due for renewal" in obstacle(other)
    publish(node, "1.0")
    on(node, f"apt-get update -q && apt-get install -y -q {PACKAGE}")
    publish(node, "2.0")

    def work() -> None:
        run = Run("node", "patch", lab.name, "--node", node, "--yes")
        assert run.ended() == 0, run.error

    try:
        report = measure(environment, work)
        assert installed(node) == "2.0"
        assert len(renewed := served_certificates(lab)) == 1 and renewed.isdisjoint(expiring)
        assert "trust store" in obstacle(other)
        check(report, lab, "packages of one node upgraded")
    finally:
        unpublish(node)


@pytest.mark.piece(number=6)
def test_a_patch_is_resumed_after_dpkg_was_killed(environment: Environment, lab: LabState) -> None:
    node, marker = lab.nodes[0].name, f"{REPOSITORY}/killed"
    publish(node, "1.0")
    on(node, f"apt-get update -q && apt-get install -y -q {PACKAGE}")
    publish(node, "2.0", postinst=f"test -e {marker} || {{ touch {marker}; kill -KILL $PPID; }}")

    def work() -> None:
        run = Run("node", "patch", lab.name, "--node", node, "--yes")
        assert run.ended() != 0 and "trivet rollout resume" in run.error, run.error
        assert "dpkg was interrupted" in on(node, "LC_ALL=C apt-get --yes install 2>&1 || true")
        run = Run("rollout", "resume", lab.name)
        assert run.ended() == 0, run.error

    try:
        report = measure(environment, work)
        assert installed(node) == "2.0" and on(node, "dpkg --audit") == ""
        check(report, lab, "a patch resumed after dpkg was killed")
    finally:
        unpublish(node)


def search_state(node: GridNode) -> dict:
    """Return the search cluster's members and manager, as a node sees them."""
    url = f"http://{node.address}:{HTTP_PORT.default}/_cluster/state/nodes,cluster_manager_node?local=true"
    return json.loads(on(node.name, f"curl --silent --fail '{url}'"))


def power_off_until_search_removes(lab: LabState, dead: str) -> None:
    others = [node for node in lab.nodes if node.name != dead]
    power_off(dead)
    is_removed = wait_until(
        lambda: all(len(search_state(node)["nodes"]) == 2 for node in others), SEARCH_REMOVAL_SECONDS, 1.0
    )
    assert is_removed, f"searches still wait for {dead} after {SEARCH_REMOVAL_SECONDS} s"


def test_search_soon_removes_a_dead_cluster_manager(environment: Environment, lab: LabState) -> None:
    state = search_state(lab.nodes[0])
    manager = state["nodes"][state["cluster_manager_node"]]["name"]
    try:
        power_off_until_search_removes(lab, manager)
    finally:
        power_on(manager)
    wait_until_healthy(lab.name)


def test_replaces_a_dead_machine_and_another_runs_its_crons(environment: Environment, lab: LabState) -> None:
    trivet("deploy", lab.name, str(shop_directory()), "--yes")
    began = int(time.time()) // 60 + 1
    assert wait_until(lambda: bool(cron_runs(lab.nodes[0].name, began)), FIRST_CRON_SECONDS, 3.0), "no cron has run"
    node = on(lab.nodes[0].name, "cat /srv/shared/.trivet/cron-node").strip()
    on(node, "touch /root/of-the-old-machine")
    power_off_until_search_removes(lab, node)

    def work() -> None:
        run = Run("node", "replace", lab.name, "--node", node, "--yes")
        assert run.ended(1800) == 0, run.error

    report = measure(environment, work)
    assert on(node, "test ! -e /root/of-the-old-machine && echo gone").strip() == "gone"
    check(report, lab, "a dead machine replaced by a new one")
    drained = [item for item in json.loads(on(node, "trivet-agent flags list"))["flags"] if item["kind"] == "drain"]
    assert drained == []

    minutes = range(began, int(time.time()) // 60)
    runs = cron_runs(node, began)
    assert max(Counter(minute for minute, _name in runs).values()) == 1, runs
    assert len(set(minutes) - {minute for minute, _name in runs}) <= MISSED_AT_MOST, (minutes, runs)
    assert len({name for _minute, name in runs}) == 2, runs
