# SPDX-License-Identifier: GPL-3.0-or-later
"""Non-default settings reach the running daemons, and the shop works with Elasticsearch."""

from __future__ import annotations

import json
import re
import ssl
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest
import yaml
from testinfra.host import Host

from trivet.machines.lab import LabState
from trivet.node.specs.registry import for_roles, open_ports, settings_of, terms_of
from trivet.node.specs.service_spec import Peer

VARIABLES = Path(__file__).parents[1] / "inventory/group_vars/all/alternative.yml"
SET: dict[str, Any] = yaml.safe_load(VARIABLES.read_text(encoding="utf-8"))
TERMS = terms_of(SET)


def test_agent_has_every_setting(nodes: list[Host]) -> None:
    config = json.loads(nodes[0].check_output("cat /etc/trivet/node.json"))
    assert config["settings"] == settings_of(TERMS)


def test_every_backend_finds_its_servers(nodes: list[Host], lab: LabState) -> None:
    states = json.loads(nodes[0].check_output("trivet-agent proxy states"))["servers"]
    up = {item["backend"] for item in states if item["server"] == lab.nodes[0].name and item["state"] == "UP"}
    # A single node has no Redis replica; the primary serves those requests.
    assert up == {name for name in for_roles(TERMS)["backends"] if not name.endswith("_replica")}


def test_firewall_opens_the_configured_ports(nodes: list[Host]) -> None:
    rules = nodes[0].check_output("nft list chain inet trivet input")
    line = next(line for line in rules.splitlines() if "@nodes tcp dport" in line)
    assert numbers(re.findall(r"[\d-]+", line.partition("{")[2].partition("}")[0])) == numbers(
        open_ports(TERMS, Peer.NODE)
    )


def numbers(spans: Iterable[str]) -> set[int]:
    """Expand ports and port ranges. nftables merges adjacent ports into a range."""
    ends = [[int(end) for end in span.split("-")] for span in spans]
    return {port for pair in ends for port in range(pair[0], pair[-1] + 1)}


def test_volume_mount_and_brick_use_the_configured_paths(nodes: list[Host]) -> None:
    node = nodes[0]
    assert node.check_output(f"findmnt --noheadings --output FSTYPE {SET['files_mount']}") == "fuse.glusterfs"
    assert f":{SET['files_brick']}" in node.check_output(f"gluster volume info {SET['files_volume']}")
    assert node.file("/srv/applications/shop/pub/media").linked_to.startswith(SET["files_mount"])
    assert not node.file("/srv/shared").exists and not node.file("/srv/glusterfs").exists


def test_status_is_healthy(lab: LabState) -> None:
    result = subprocess.run(["trivet", "status", lab.name, "--json"], capture_output=True, text=True, timeout=90)
    assert result.returncode == 0, json.loads(result.stdout)["findings"]


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("innodb_buffer_pool_size", str(192 * 2**20)),
        ("innodb_flush_log_at_trx_commit", "1"),
        ("innodb_print_all_deadlocks", "ON"),
    ],
)
def test_mariadb_has_its_settings(nodes: list[Host], variable: str, value: str) -> None:
    row = nodes[0].check_output(f"mariadb -N -B -e \"SHOW GLOBAL VARIABLES LIKE '{variable}'\"")
    assert row.split() == [variable, value]


def test_redis_uses_the_configured_eviction_policy(nodes: list[Host]) -> None:
    script = 'import json; print(json.load(open("/etc/trivet/node.json"))["redis_password"])'
    command = f"redis-cli -p {SET['redis_cache_port']} CONFIG GET maxmemory-policy"
    output = nodes[0].check_output(f"REDISCLI_AUTH=$(python3 -c '{script}') {command}")
    assert output.split() == ["maxmemory-policy", "volatile-lfu"]


def test_php_children_are_static(nodes: list[Host]) -> None:
    assert nodes[0].check_output("pgrep -c -u shopper -f 'pool shop'") == "3"


def test_the_application_has_its_own_user_and_paths(nodes: list[Host]) -> None:
    node = nodes[0]
    assert not node.user("store").exists
    assert (node.user("shopper").uid, node.group("shopper").gid) == (991, 991)
    assert node.file("/srv/applications/shop/pub/index.php").user == "root"
    assert not node.file("/srv/store").exists and not node.file("/srv/store-local").exists
    assert node.file("/srv/applications/shop/pub/media/.").user == "shopper"
    assert node.file("/run/php/shop.sock").is_socket
    assert node.file("/srv/shop-local/log").user == "shopper"


def test_the_certificate_names_every_domain(nodes: list[Host]) -> None:
    names = nodes[0].check_output("openssl x509 -in /etc/haproxy/certs/public.pem -noout -ext subjectAltName")
    assert "DNS:alternative.shop.example, DNS:www.alternative.shop.example" in names


def test_the_search_engine_is_elasticsearch_7_from_maven_central(nodes: list[Host], lab: LabState) -> None:
    about = json.loads(nodes[0].check_output(f"curl -sf http://{lab.nodes[0].address}:{SET['search_http_port']}/"))
    assert about["version"]["number"] == "7.10.2"
    assert about["version"].get("distribution") != "opensearch"


def test_http_is_redirected_and_https_serves_the_shop(lab: LabState) -> None:
    class Stay(urllib.request.HTTPRedirectHandler):
        def redirect_request(self, *_arguments: object) -> None:
            return None

    with pytest.raises(urllib.error.HTTPError) as raised:
        urllib.request.build_opener(Stay).open(f"http://{lab.gateways[0]}/", timeout=20)
    assert raised.value.code in (301, 308)
    unverified = ssl._create_unverified_context()
    with urllib.request.urlopen(f"https://{lab.gateways[0]}/search?q=coffee", timeout=20, context=unverified) as answer:
        assert answer.status == 200
