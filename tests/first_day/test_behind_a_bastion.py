# SPDX-License-Identifier: GPL-3.0-or-later
"""Three new machines behind a bastion, with a sudo password: `bin/test first-day`, about 15 minutes.

TRIVET_FIRST_DAY_LAB names the lab (default ``first-day``). It is recreated, and removed at the end.
"""

from __future__ import annotations

import gzip
import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.first_day.machines import LOGIN, PORT, configuration_of_ssh, make_fresh, run
from tests.labs import wait_until_healthy
from trivet.machines.lab import LabState
from trivet.paths import shop_directory

PASSWORD = "open sesame"
FIREWALL = "apt-get --quiet=2 update && apt-get --quiet=2 --yes install nftables >/dev/null"
# Stands in for a cloud firewall: SSH from the lab host is rejected, so only the bastion can connect.
ONLY_THE_BASTION = """
nft -f - <<RULES
table inet cloud {{
  chain input {{ type filter hook input priority -5; ip saddr {outside} tcp dport {{ 22, {port} }} reject; }}
}}
RULES
"""
# A command provider, as docs/how-to/providers.md specifies it.
MACHINES = """\
#!/bin/sh
set -eu
case $1 in
  check) incus info "$2" >/dev/null ;;
  stop) incus info "$2" | grep -q '^Status: STOPPED' || incus stop --timeout 120 "$2" ;;
  resize) incus config set "$2" limits.cpu="$TRIVET_CPUS" limits.memory="${TRIVET_MEMORY_MIB}MiB" ;;
  start)
    incus info "$2" | grep -q '^Status: RUNNING' || incus start "$2"
    until incus exec "$2" -- systemctl is-active --quiet ssh; do sleep 1; done
    ;;
  *) exit 64 ;;
esac
"""


@pytest.fixture(scope="module")
def lab() -> Iterator[LabState]:
    """Three bare machines, and a fourth that is the bastion."""
    name = os.environ.get("TRIVET_FIRST_DAY_LAB", "first-day")
    run("trivet", "lab", "down", name)
    run("trivet", "lab", "up", name, "--like", "production", "--grid")
    state = LabState.load(name)
    make_fresh(state.machines[-1].name)
    for node in state.nodes:
        make_fresh(node.name, PASSWORD)
        rules = ONLY_THE_BASTION.format(outside=state.host_address, port=PORT)
        run("incus", "exec", node.name, "--", "sh", "-ec", f"{FIREWALL}; {rules}")
    yield state
    run("trivet", "lab", "down", name)


@pytest.fixture(scope="module")
def inventory(lab: LabState, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the inventory that `trivet init` writes, with the sudo password added."""
    folder = tmp_path_factory.mktemp("own")
    bastion = lab.machines[-1]
    machines = [(node.name, node.address) for node in lab.machines]
    configuration = configuration_of_ssh(folder, lab.ssh_key, machines)
    directory = folder / lab.name
    nodes = [word for node in lab.nodes for word in ("--node", node.address)]
    gateways = [word for address in lab.gateways for word in ("--gateway", address)]
    login = ("--user", LOGIN, "--port", PORT, "--jump", f"{LOGIN}@{bastion.address}:{PORT}")
    options = ("--shop", "demo", "--domain", "shop.example", "--search-packages", "/var/cache/trivet/search")
    run("trivet", "init", str(directory), *login, *nodes, *gateways, *options)
    settings = directory / "group_vars" / "all" / "environment.yml"
    # An operator would have this in ~/.ssh/config, which the test must not change.
    text = settings.read_text().replace('"-J ', f'"-F {configuration} -J ')
    program = folder / "machines"
    program.write_text(MACHINES)
    program.chmod(0o755)
    text += f"trivet_provider_command: {program}\n"
    settings.write_text(f"{text}files_brick_on_root_filesystem: true\nansible_become_password: {PASSWORD}\n")
    return directory


def test_nodes_refuse_direct_ssh(lab: LabState) -> None:
    command = ["ssh", "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-p", PORT, "-i", str(lab.ssh_key)]
    result = subprocess.run([*command, f"{LOGIN}@{lab.nodes[0].address}", "true"], capture_output=True, text=True)
    assert result.returncode == 255 and "refused" in result.stderr


def test_doctor_finds_no_blocking_problem(inventory: Path) -> None:
    report = json.loads(run("trivet", "doctor", str(inventory), "--json"))
    assert [problem for problem in report["problems"] if problem["stops"]] == []


def test_converge_creates_a_healthy_cluster(inventory: Path) -> None:
    run("trivet", "converge", str(inventory))
    wait_until_healthy(str(inventory))
    assert json.loads(run("trivet", "status", str(inventory), "--json"))["state"] == "healthy"


def test_streaming_commands_work_through_bastion_and_sudo(inventory: Path, tmp_path: Path) -> None:
    run("trivet", "deploy", str(inventory), str(shop_directory()), "--yes")
    assert run("trivet", "ssh", str(inventory), "--", "sh", "-c", "whoami; cat", given="typed\n").endswith(
        "store\ntyped\n"
    )
    assert "ready to handle connections" in run("trivet", "logs", str(inventory), "php", "--lines", "500")
    dump = tmp_path / "shop.sql.gz"
    run("trivet", "db", "dump", str(inventory), "--file", str(dump))
    assert gzip.decompress(dump.read_bytes()).decode().rstrip().splitlines()[-1].startswith("-- Dump completed")


def test_upscale_under_load(inventory: Path) -> None:
    # The command fails if the probe sees a failed request.
    print(run("trivet", "upscale", str(inventory), "--size", "6", "--yes", "--probe", "25"))
    cpus = run("trivet", "ssh", str(inventory), "--machine", "--", "nproc").split()
    assert cpus[-1] == "2"
