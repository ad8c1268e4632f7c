# SPDX-License-Identifier: GPL-3.0-or-later
"""One node on its own kernel. The tests run in order, on one virtual machine."""

from __future__ import annotations

import json
import os
import re
import subprocess
import uuid
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException
from pathlib import Path
from urllib.request import HTTPCookieProcessor, ProxyHandler, Request, build_opener

import pytest

from tests.vm.machine import ADDRESS, GATEWAY, LOGIN, NAME, VOLUME, Machine, wait_until
from trivet.machines.lab.search_packages import SEARCH_DIRECTORY
from trivet.model.size import SIZES, scaled
from trivet.paths import shop_directory

DOMAIN = "shop.example"
EMULATION_SETTINGS = {
    "ansible_ssh_timeout": 300,
    # Each health check delays the test by seconds.
    "agent_heal_pulse_seconds": 60,
    "agent_heal_look_seconds": 300,
    "agent_heal_watchdog_seconds": 600,
}


def trivet(*arguments: object, check: bool = True) -> subprocess.CompletedProcess[str]:
    command, variables = ["trivet", *map(str, arguments)], {**os.environ, "TRIVET_TIMEOUT_FACTOR": "30"}
    result = subprocess.run(command, env=variables, input="", capture_output=True, text=True, timeout=7200)
    assert result.returncode == 0 or not check, f"{command}: {result.stdout[-5000:]}{result.stderr}"
    return result


def converge(machine: Machine, inventory: Path, *options: str) -> list[str]:
    """Return the tasks that changed something."""
    machine.set_clock()
    *events, summary = map(json.loads, trivet("converge", inventory, *options, "--json").stdout.splitlines())
    tasks = [event["task"] for event in events if event.get("state") == "changed"]
    # Only the summary counts the changes of no_log tasks.
    return tasks or ["a no_log task"] * summary["changed"]


def wait_until_healthy(inventory: Path) -> None:
    def is_healthy() -> bool:
        result = trivet("status", inventory, check=False)
        if result.returncode != 0:
            print(result.stdout, result.stderr)
        return result.returncode == 0

    # Each failed attempt collects all facts, which loads the machine.
    wait_until(is_healthy, "the environment is healthy", seconds=1800, pause_seconds=20)


class Client:
    """A customer of the demo shop, at the gateway address."""

    def __init__(self) -> None:
        self._opener = build_opener(ProxyHandler({}), HTTPCookieProcessor())

    def request(self, path: str, form: str | None = None, key: str = "", accept: str = "application/json") -> str:
        headers = {"Host": DOMAIN, "Accept": accept, "Idempotency-Key": key or str(uuid.uuid4())}
        request = Request(f"http://{GATEWAY}{path}", None if form is None else form.encode(), headers)
        with self._opener.open(request, timeout=600) as response:
            return response.read().decode()

    def order(self) -> tuple[int, str]:
        """Place an order, and return its number and key."""
        sku = re.findall(r"/product/([\w.~%-]+)", self.request("/", accept="text/html"))[0]
        self.request("/cart", f"sku={sku}&qty=1&mode=set")
        key = str(uuid.uuid4())
        return json.loads(self.request("/checkout", "", key))["order"], key

    def orders(self) -> set[tuple[int, str]]:
        rows = json.loads(self.request("/orders?since=2000-01-01T00:00:00Z&after=0&node=local"))
        return {(row["order"], row["key"]) for row in rows}


def assert_serves(machine: Machine, inventory: Path) -> None:
    wait_until_healthy(inventory)
    client = Client()
    assert client.order() in client.orders()
    assert machine.run(f"findmnt --noheadings --output SOURCE {VOLUME}") == "/dev/vdb"


@pytest.fixture(scope="module")
def inventory(machine: Machine) -> Path:
    directory = machine.directory / "vm"
    if not directory.exists():
        node = ("--kind", "integration", "--node", ADDRESS, "--gateway", GATEWAY, "--user", LOGIN)
        trivet("init", directory, *node, "--shop", "demo", "--domain", DOMAIN, "--search-packages", SEARCH_DIRECTORY)
        variables = {"ansible_ssh_common_args": f"-F {machine.ssh_config}", **EMULATION_SETTINGS}
        (directory / "group_vars/all/test.yml").write_text(json.dumps(variables))
    return directory


@pytest.fixture(scope="module")
def converged(machine: Machine, inventory: Path) -> Path:
    converge(machine, inventory, "--full")
    return inventory


@pytest.fixture(scope="module")
def deployed(converged: Path) -> Path:
    wait_until_healthy(converged)
    trivet("deploy", converged, shop_directory(), "--yes")
    return converged


def test_boots_like_a_cloud_server(machine: Machine) -> None:
    assert machine.run("systemd-detect-virt") == "qemu"
    assert machine.run("uname --kernel-release").endswith("-cloud-amd64")
    assert machine.run("cloud-id") == "nocloud"
    assert machine.run("cloud-init status") == "status: done"
    assert "routable (configured)" in machine.run("networkctl status ens3")
    assert machine.run(f"findmnt --noheadings --output SOURCE {VOLUME}") == "/dev/vdb"


@pytest.mark.usefixtures("converged")
def test_converge_sets_up_the_clock_and_the_kernel(machine: Machine) -> None:
    assert machine.run("systemctl is-active chrony") == "active"
    assert machine.run("sysctl --values vm.swappiness kernel.kptr_restrict").split() == ["10", "2"]


@pytest.mark.usefixtures("converged")
def test_converge_writes_its_files_to_disk(machine: Machine) -> None:
    # ext4 reports data that is only in memory as "delalloc".
    extents = machine.run("echo new > /etc/unsynced && find /etc -type f -exec filefrag -v {} + && rm /etc/unsynced")
    unsynced = [part.split()[0] for part in extents.split("File size of ") if "delalloc" in part]
    assert unsynced == ["/etc/unsynced"]


def test_second_converge_changes_nothing(machine: Machine, converged: Path) -> None:
    assert converge(machine, converged, "--full") == []


def test_deployed_shop_takes_orders(machine: Machine, deployed: Path) -> None:
    assert_serves(machine, deployed)


def test_networkd_restart_keeps_the_gateway_address(machine: Machine, deployed: Path) -> None:
    # keepalived restores a deleted address, so only the kernel's events show a deletion.
    events = machine.run(
        """set -e
        ip -4 monitor address &
        trap "kill $!" EXIT
        systemctl restart systemd-networkd
        /usr/lib/systemd/systemd-networkd-wait-online --interface ens3
        """
    )
    assert f"{ADDRESS}/24" in events
    assert not re.search(rf"^Deleted .* {GATEWAY}/", events, re.MULTILINE), events
    assert_serves(machine, deployed)


def test_upscale_advises_to_resize_the_machine(inventory: Path) -> None:
    refused = trivet("upscale", inventory, "--size", "12", "--yes", check=False)
    assert "stop the machine, resize it, start it" in refused.stderr


def test_power_cut_and_resize_lose_no_acknowledged_order(machine: Machine, deployed: Path) -> None:
    buffer_pool = "mariadb --skip-column-names --execute 'SELECT @@innodb_buffer_pool_size'"
    before = int(machine.run(buffer_pool))
    acknowledged = []

    def keep_ordering() -> None:
        while True:
            acknowledged.append(Client().order())

    with ThreadPoolExecutor() as pool:
        ordering = pool.submit(keep_ordering)
        try:
            wait_until(lambda: len(acknowledged) >= 20 or ordering.done(), "the shop has taken 20 orders")
            assert not ordering.done(), ordering.exception()
        finally:
            machine.cut_power()
        # All emulated CPUs share one thread.
        machine.start(scaled(SIZES["12"], 1, cpu_limit=2))
    assert isinstance(ordering.exception(), OSError | HTTPException)
    assert_serves(machine, deployed)
    assert set(acknowledged) <= Client().orders()
    # The node sizes its services at boot, before any converge.
    assert int(machine.run(buffer_pool)) > before
    converge(machine, deployed)
    assert_serves(machine, deployed)


def test_reboot_keeps_the_configuration(machine: Machine, deployed: Path) -> None:
    hosts = machine.run("cat /etc/hosts")
    assert f"{ADDRESS} {NAME}" in hosts
    # cloud-init removes this line, which shows that it has rewritten the file.
    machine.run("echo '# before the reboot' >> /etc/hosts")
    machine.reboot()
    assert machine.run("cat /etc/hosts") == hosts
    assert machine.run("sysctl --values vm.swappiness kernel.kptr_restrict").split() == ["10", "2"]
    assert_serves(machine, deployed)
    assert converge(machine, deployed) == []
    assert machine.run("systemctl --failed --no-legend") == ""
