# SPDX-License-Identifier: GPL-3.0-or-later
"""Everything on one node serves the shop."""

from __future__ import annotations

import json
import subprocess
import urllib.request

import pytest
from testinfra.host import Host

from trivet.machines.lab import LabState
from trivet.node.contracts.debian import RELEASES

UNITS = (
    "haproxy",
    "keepalived",
    "mariadb",
    "nginx",
    "nftables",
    "opensearch",
    "redis-cache",
    "redis-sentinel",
    "redis-session",
    "trivet-agent",
    "trivet-shared",
)


@pytest.mark.parametrize("unit", UNITS)
def test_units_run(nodes: list[Host], unit: str) -> None:
    assert nodes[0].service(unit).is_running


def test_the_services_have_the_versions_of_the_debian_that_was_asked_for(lab: LabState, nodes: list[Host]) -> None:
    release, node = RELEASES[lab.release], nodes[0]
    assert node.file("/etc/os-release").contains(f"VERSION_CODENAME={release.name}")
    assert node.service(f"php{release.php}-fpm").is_running
    assert f" {release.mariadb}." in node.check_output("mariadbd --version")
    assert node.check_output("readlink /proc/$(systemctl show --value --property MainPID redis-cache)/exe").startswith(
        f"/usr/bin/{release.redis_engine}-"
    )


def test_the_verdict_is_healthy(lab: LabState) -> None:
    result = subprocess.run(["trivet", "status", lab.name, "--json"], capture_output=True, text=True, timeout=90)
    verdict = json.loads(result.stdout)
    assert result.returncode == 0, verdict["findings"]


@pytest.mark.parametrize("path", ["/", "/search?q=coffee", "/health_check.php"])
def test_the_shop_answers_on_the_gateway_address(lab: LabState, path: str) -> None:
    with urllib.request.urlopen(f"http://{lab.gateways[0]}{path}", timeout=20) as answer:
        assert answer.status == 200


def test_the_search_engine_runs_with_the_options_that_are_kept(nodes: list[Host]) -> None:
    kept = {
        question: nodes[0].file(f"/var/cache/opensearch/trivet-{question}").content_string.splitlines()[1:]
        for question in ("version", "check", "keystore", "options")
    }
    assert [lines[0] for lines in kept.values()] == ["0", "0", "1", "0"]
    heap = nodes[0].check_output("grep ^-Xmx /etc/opensearch/jvm.options.d/trivet.options")
    running = nodes[0].check_output("xargs -0 </proc/$(systemctl show --value -p MainPID opensearch)/cmdline")
    assert heap in kept["options"][1].split() and kept["options"][1] in running


def test_secrets_are_for_root_alone(nodes: list[Host]) -> None:
    node_file = nodes[0].file("/etc/trivet/node.json")
    assert (node_file.user, node_file.mode) == ("root", 0o600)


def test_packages_are_not_upgraded_behind_our_back(nodes: list[Host]) -> None:
    timer = nodes[0].run("systemctl is-enabled apt-daily-upgrade.timer")
    assert timer.stdout.strip() in ("masked", "not-found") or "No such file" in timer.stderr
    assert nodes[0].run("/usr/sbin/policy-rc.d mariadb restart").rc == 101


def test_mariadb_has_its_temporary_files_on_disk(nodes: list[Host]) -> None:
    assert nodes[0].check_output('stat --file-system --format=%T "$(mariadb -Ne "SELECT @@tmpdir")"') != "tmpfs"


def test_a_restart_of_networkd_keeps_addresses_routes_and_rules(lab: LabState, nodes: list[Host]) -> None:
    node, show = nodes[0], "ip rule; ip route show table 99; ip -4 -brief address"
    assert node.service("systemd-networkd").is_running
    node.check_output("ip rule add to 198.51.100.0/24 table 99; ip route add blackhole 198.51.100.0/24 table 99")
    try:
        before = node.check_output(show)
        node.check_output("systemctl restart systemd-networkd && /lib/systemd/systemd-networkd-wait-online --any")
        assert node.check_output(show) == before and lab.gateways[0] in before
    finally:
        node.run("ip rule del table 99; ip route flush table 99")
