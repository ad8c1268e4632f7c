# SPDX-License-Identifier: GPL-3.0-or-later
"""A single node runs all services and serves the shop."""

from __future__ import annotations

import json
import subprocess
import urllib.request

import pytest
import yaml
from testinfra.host import Host

from trivet.machines.lab import LabState
from trivet.node.specs.debian import RELEASES
from trivet.paths import collection_root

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


def test_services_have_the_versions_of_the_debian_release(lab: LabState, nodes: list[Host]) -> None:
    release, node = RELEASES[lab.release], nodes[0]
    assert node.file("/etc/os-release").contains(f"VERSION_CODENAME={release.name}")
    assert node.service(f"php{release.php}-fpm").is_running
    assert f" {release.mariadb}." in node.check_output("mariadbd --version")
    assert node.check_output("readlink /proc/$(systemctl show --value --property MainPID redis-cache)/exe").startswith(
        f"/usr/bin/{release.redis_engine}-"
    )


def test_the_healer_returns_cached_facts(nodes: list[Host]) -> None:
    facts = json.loads(nodes[0].check_output("trivet-agent collect --cached"))
    assert "age_seconds" in facts and facts["web"]["proxied"]["status"] == 200


def test_status_is_healthy(lab: LabState) -> None:
    result = subprocess.run(["trivet", "status", lab.name, "--json"], capture_output=True, text=True, timeout=90)
    report = json.loads(result.stdout)
    assert result.returncode == 0, report["findings"]


@pytest.mark.parametrize("path", ["/", "/search?q=coffee", "/health_check.php"])
def test_the_shop_answers_on_the_gateway_address(lab: LabState, path: str) -> None:
    with urllib.request.urlopen(f"http://{lab.gateways[0]}{path}", timeout=20) as answer:
        assert answer.status == 200


def test_search_engine_runs_with_the_cached_options(nodes: list[Host]) -> None:
    kept = {
        question: nodes[0].file(f"/var/cache/opensearch/trivet-{question}").content_string.splitlines()[1:]
        for question in ("version", "check", "keystore", "options")
    }
    assert [lines[0] for lines in kept.values()] == ["0", "0", "1", "0"]
    heap = nodes[0].check_output("grep ^-Xmx /etc/opensearch/jvm.options.d/trivet.options")
    running = nodes[0].check_output("xargs -0 </proc/$(systemctl show --value -p MainPID opensearch)/cmdline")
    assert heap in kept["options"][1].split() and kept["options"][1] in running


def test_only_root_can_read_secrets(nodes: list[Host]) -> None:
    node_file = nodes[0].file("/etc/trivet/node.json")
    assert (node_file.user, node_file.mode) == ("root", 0o600)


def test_automatic_package_upgrades_are_disabled(nodes: list[Host]) -> None:
    timer = nodes[0].run("systemctl is-enabled apt-daily-upgrade.timer")
    assert timer.stdout.strip() in ("masked", "not-found") or "No such file" in timer.stderr
    assert nodes[0].run("/usr/sbin/policy-rc.d mariadb restart").rc == 101


def test_mariadb_has_its_temporary_files_on_disk(nodes: list[Host]) -> None:
    assert nodes[0].check_output('stat --file-system --format=%T "$(mariadb -Ne "SELECT @@tmpdir")"') != "tmpfs"


NETWORKD = """
mount -t tmpfs tmpfs /run; mount -t sysfs -o ro sysfs /sys 2>/dev/null || :
mkdir -p /run/systemd/netif /run/systemd/network/test.network.d
chown systemd-network: /run/systemd/netif; cd /run/systemd/network
printf '[Match]\\nName=one\\n[Network]\\nAddress=192.0.2.11/24\\nConfigureWithoutCarrier=yes\\n' >test.network
printf %s "$1" >/run/systemd/network/test.network.d/trivet.conf
ip link add one type veth peer name two; ip link set one up; ip link set two up
ip address add 192.0.2.21/32 dev one
ip rule add to 198.51.100.0/24 table 99; ip route add blackhole 198.51.100.0/24 table 99
timeout 30 /lib/systemd/systemd-networkd >&2 &
until ip -4 address show one | grep -q 192.0.2.11; do kill -0 $!; sleep 0.2; done
sleep 1; kill $!
ip rule; ip route show table 99; ip -4 -brief address
"""


def test_a_start_of_networkd_keeps_addresses_routes_and_rules(nodes: list[Host]) -> None:
    """In a namespace, since networkd does not manage the lab's interfaces."""
    drop_in = yaml.safe_load((collection_root() / "roles/base/vars/main.yml").read_text())["__base_networkd_drop_in"]
    after = nodes[0].check_output("unshare --net --mount sh -ec %s sh %s", NETWORKD, drop_in["content"])
    assert "lookup 99" in after and "blackhole" in after and "192.0.2.21" in after
