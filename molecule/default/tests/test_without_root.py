# SPDX-License-Identifier: GPL-3.0-or-later
"""Operate a typical cloud machine: a non-root login through a bastion, and sudo with a password.

These tests run last because they do not restore the node. tests/first_day covers three such machines.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from tests.first_day.machines import LOGIN, PORT, configuration_of_ssh, make_fresh, run
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.secrets import secrets_file
from trivet.machines.lab import LabState
from trivet.node.specs.search import VERSION

PASSWORD = "open sesame"
HOST_ADDRESS, NODE_ADDRESS = "fd00:7219::1", "fd00:7219::11"
MORE = f"""
nft delete table inet trivet
ip -6 address replace {NODE_ADDRESS}/64 dev eth0 nodad
mount --bind /tmp /tmp
mount -o remount,bind,noexec /tmp
systemctl restart opensearch
"""


@pytest.fixture(scope="module")
def inventory(lab: LabState, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """An operator's own inventory. The node is its own bastion, reached over IPv6."""
    node, bridge = lab.nodes[0], lab.bridge
    make_fresh(node.name, PASSWORD)
    run("incus", "exec", node.name, "--", "sh", "-e", given=MORE)
    Path(f"/proc/sys/net/ipv6/conf/{bridge}/disable_ipv6").write_text("0")
    run("ip", "-6", "address", "replace", f"{HOST_ADDRESS}/64", "dev", bridge, "nodad")
    folder = tmp_path_factory.mktemp("own")
    configuration = configuration_of_ssh(folder, lab.ssh_key, [(node.name, NODE_ADDRESS), (node.name, node.address)])
    own = folder / lab.name
    options = [
        *("--kind", "integration", "--shop", "demo", "--user", LOGIN, "--port", PORT, "--key", str(lab.ssh_key)),
        *("--jump", f"{LOGIN}@[{NODE_ADDRESS}]:{PORT}", "--node", node.address),
        *("--gateway", lab.gateways[0], "--search-packages", "/var/cache/trivet/search"),
    ]
    original = load_environment(lab.name)
    run("trivet", "init", str(own), *options, *(word for name in original.domains for word in ("--domain", name)))
    settings = own / "group_vars" / "all" / "environment.yml"
    text = settings.read_text().replace(f"trivet_environment: {lab.name}", f"trivet_environment: {original.name}")
    # An operator has these settings in ~/.ssh/config, which a test must not change.
    text = text.replace('"-J ', f'"-F {configuration} -J ')
    more = {
        "base_debian_release": lab.release,
        VERSION.name: original.terms[VERSION],
        "files_brick_on_root_filesystem": True,
        "ansible_become_password": PASSWORD,
    }
    settings.write_text(text + yaml.safe_dump(more))
    # The node was set up with these secrets.
    (own / "group_vars" / "all" / "secrets.yml").write_bytes(secrets_file(original).read_bytes())
    return own


def test_the_doctor_finds_nothing_that_stops_a_converge(inventory: Path) -> None:
    found = json.loads(run("trivet", "doctor", str(inventory), "--json"))
    assert [problem for problem in found["problems"] if problem["stops"]] == []


def test_a_converge_by_sudo_leaves_the_login_open_and_the_node_healthy(inventory: Path) -> None:
    run("trivet", "converge", str(inventory))
    assert json.loads(run("trivet", "status", str(inventory), "--json"))["state"] == "healthy"
    named = ["trivet", "ssh", str(inventory), "--machine", "--", "id", "--user"]
    assert run(*named).splitlines()[-1] == "0"


def test_streams_work_through_sudo_with_a_password(inventory: Path) -> None:
    output = run("trivet", "ssh", str(inventory), "--", "sh", "-c", "whoami; cat", given="typed\n")
    assert output.endswith("store\ntyped\n")
    assert run("trivet", "db", "dump", str(inventory), "--file", "-").rstrip().rpartition("\n")[2].startswith("-- Dump")
    assert "ready to handle connections" in run("trivet", "logs", str(inventory), "php", "--lines", "500")
