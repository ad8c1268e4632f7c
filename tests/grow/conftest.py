# SPDX-License-Identifier: GPL-3.0-or-later
"""Production on one server, and its growth to three: `bin/test grow`."""

from __future__ import annotations

import shutil

import pytest

from tests.failures.commands import trivet
from tests.grow.server import Server
from tests.labs import wait_until_healthy
from trivet.changes.run.directories import journals_directory
from trivet.machines.lab import LabState
from trivet.paths import labs_directory, shop_directory

LAB = "growing"


@pytest.fixture(scope="module")
def server() -> Server:
    """A deployed shop with the page cache and RabbitMQ."""
    trivet("lab", "down", LAB)
    shutil.rmtree(journals_directory(LAB), ignore_errors=True)
    trivet("lab", "up", LAB, "--like", "production", timeout=1800)
    lab = LabState.load(LAB)
    # The nodes get the names of the lab's machines.
    inventory = labs_directory() / LAB / "own" / LAB
    options = ("--shop", "demo", "--domain", "shop.example", "--search-packages", "/var/cache/trivet/search")
    trivet("init", str(inventory), "--node", lab.nodes[0].address, "--key", str(lab.ssh_key), *options)
    with (inventory / "group_vars" / "all" / "environment.yml").open("a") as settings:
        settings.write(f"ansible_ssh_common_args: -o UserKnownHostsFile={lab.ssh_key.with_name('known_hosts')}\n")
        settings.write("cache_enabled: true\nrabbitmq_enabled: true\n")
    trivet("converge", str(inventory), timeout=1800)
    wait_until_healthy(str(inventory))
    trivet("deploy", str(inventory), str(shop_directory()), "--yes")
    return Server(lab, inventory)
