# SPDX-License-Identifier: GPL-3.0-or-later
"""Root runs `trivet` on the only server, with a certificate and backups by SFTP, and grows it behind a balancer."""

from __future__ import annotations

import json
import ssl
import subprocess
from collections.abc import Iterator
from urllib.request import ProxyHandler, Request, build_opener

import pytest
from cryptography import x509

from tests.balancer.targets import nodes_up
from tests.failures.commands import incus, on, trivet
from tests.features.lab import IMAGES, ZONE, serving, serving_certificates, share_directories
from tests.grow.server import LAB
from tests.lookups import lookup
from tests.templates.edge import until
from trivet.containers.instances import enable_nested_lxcfs
from trivet.containers.machine import install_packages
from trivet.machines.lab import LabState
from trivet.machines.lab.search_packages import SEARCH_DIRECTORY
from trivet.paths import collection_root

pytestmark = pytest.mark.piece(number=4)
NAME_SERVER, NAME_SERVER_PORT, MANAGEMENT_PORT = "127.0.0.1", 8107, 8108
BACKUP_LOCK = "/srv/shared/.trivet/backup/backup.lock"
WAITED = 'grep --quiet "waiting for the running backup" grow.log'
INSTALL = """
apt-get --quiet=2 update && apt-get --quiet=2 --yes --no-install-recommends install git python3-venv >/dev/null
python3 -m venv venv
venv/bin/pip install --quiet --no-compile --no-index --find-links {wheels} trivet
ln -s /root/venv/bin/trivet /usr/local/bin/
cp -r "$(venv/bin/python -c 'import trivet.paths; print(trivet.paths.shop_directory())')" project
"""


def run(script: str) -> str:
    """Run a script as root on the server, and return its standard output."""
    command = ["incus", "exec", f"{LAB}-1", "--", "sh", "-ec", script]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=2400)
    assert result.returncode == 0, f"{script}: {result.returncode}\n{result.stdout[-4000:]}\n{result.stderr[-4000:]}"
    return result.stdout


def run_json(script: str) -> dict:
    return json.loads(run(f"{script} --json").splitlines()[-1])


def wait_until_healthy() -> None:
    run("for _ in $(seq 60); do trivet status shop --fresh >/dev/null && exit; sleep 5; done; trivet status shop")


def issuer(address: str) -> str:
    text = ssl.get_server_certificate((address, 443), timeout=30)
    return x509.load_pem_x509_certificate(text.encode()).issuer.rfc4514_string()


def install_trivet(lab: LabState) -> None:
    """A lab's machines cannot reach PyPI, so the wheels come from this machine."""
    server, wheels = lab.nodes[0].name, lab.directory / "wheels"
    wheels.mkdir()
    lookup("wheelhouse").fetch_wheels(wheels, collection_root(), run("python3 --version").split()[1])
    incus("config", "set", server, "limits.cpu=2", "limits.memory=8GiB")
    enable_nested_lxcfs(server)
    share_directories(server, IMAGES, SEARCH_DIRECTORY, wheels)
    run("systemctl is-system-running --wait || :")
    run(INSTALL.format(wheels=wheels))


def copy_ssh_key(lab: LabState) -> None:
    """Do what `ssh-copy-id` does, for the key that `init` has created."""
    key = run("cat .ssh/id_ed25519.pub").strip()
    for machine in (*lab.nodes[1:], lab.builder):
        on(machine.name, f"echo '{key}' >>/root/.ssh/authorized_keys")
        run(f"ssh-keyscan {machine.address} >>.ssh/known_hosts")


@pytest.fixture(scope="module")
def lab() -> Iterator[LabState]:
    """The lab's grid machine is the backup store."""
    install_packages(print, ("openssl", "pebble"))
    trivet("lab", "down", LAB)
    trivet("lab", "up", LAB, "--like", "production", "--grid", "--balancer", timeout=1800)
    install_trivet(lab := LabState.load(LAB))
    address, dns = lab.nodes[0].address, f"{NAME_SERVER}:{NAME_SERVER_PORT}"
    name_server = ["pebble-challtestsrv", f"-dns01={dns}", f"-defaultIPv4={address}", "-defaultIPv6="]
    name_server += [f"-management={NAME_SERVER}:{MANAGEMENT_PORT}", "-http01=", "-https01=", "-tlsalpn01="]
    with serving(name_server, NAME_SERVER, NAME_SERVER_PORT, lab.directory), serving_certificates(lab, dns) as acme:
        run(
            f"trivet init shop --node {address} --domain {ZONE} --shop demo "
            f"--search-packages {SEARCH_DIRECTORY} --backup-store {lab.builder.address}"
        )
        copy_ssh_key(lab)
        (settings := lab.directory / "acme.yml").write_text(json.dumps({"acme_enabled": True, **acme}))
        incus("file", "push", str(settings), f"{LAB}-1/root/shop/group_vars/all/")
        run("trivet converge shop")
        run("trivet deploy shop project --yes")
        wait_until_healthy()
        yield lab


def test_the_server_has_a_certificate(lab: LabState) -> None:
    assert "Pebble" in issuer(lab.nodes[0].address)


def test_patch_states_the_outage_and_the_shop_returns(lab: LabState) -> None:
    patch = "trivet node patch shop"
    plan = run_json(f"{patch} --plan")
    assert plan["outage"] and "the shop will be down" in plan["warnings"][-1]
    run(f"{patch} --yes")
    run("trivet status shop --fresh")


def test_growth_waits_for_a_backup_verifies_its_own_and_fails_no_request(lab: LabState) -> None:
    nodes = " ".join(f"--node {node.address}" for node in lab.nodes[1:])
    balancer = f"--balancer {lab.balancer} --balancer-network {lab.balancer}/32"
    run(f"touch grow.log; systemd-run --same-dir flock {BACKUP_LOCK} sh -c 'until {WAITED}; do sleep 1; done'")
    # A failed request or a lost order makes it exit with 1.
    print(run(f"trivet grow shop {nodes} {balancer} --probe 20 -y 2>grow.log || ! cat grow.log >&2"))
    run(WAITED)
    wait_until_healthy()
    assert any((backup["proof"] or {}).get("good") for backup in run_json("trivet backup list shop")["backups"])
    assert run_json("trivet converge shop --full")["changed"] == 0


def test_the_balancer_reaches_three_nodes_with_the_certificate(lab: LabState) -> None:
    until(lambda: nodes_up(LAB) == 3)
    request = Request(f"http://{lab.balancer}/", headers={"Host": ZONE})
    assert [build_opener(ProxyHandler({})).open(request, timeout=30).status for _ in range(6)] == [200] * 6
    assert ["Pebble" in issuer(node.address) for node in lab.nodes] == [True] * 3
