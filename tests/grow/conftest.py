# SPDX-License-Identifier: GPL-3.0-or-later
"""Production on one server, and its growth to three: `bin/test grow`. With TRIVET_MAGENTO, that of a real Magento."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import pytest

from tests.failures.commands import trivet
from tests.grow.server import LAB, Server
from tests.labs import wait_until_healthy
from trivet.changes.run.directories import journals_directory
from trivet.machines.lab import LabState
from trivet.paths import labs_directory, shop_directory

collect_ignore = [
    path.name
    for path in Path(__file__).parent.glob("test_*.py")
    if (path.name == "test_magento.py") != bool(os.environ.get("TRIVET_MAGENTO"))
]


@pytest.fixture(scope="module")
def machines() -> Server:
    """Three fresh machines, and no inventory yet."""
    trivet("lab", "down", LAB)
    shutil.rmtree(journals_directory(LAB), ignore_errors=True)
    trivet("lab", "up", LAB, "--like", "production", timeout=1800)
    # The nodes get the names of the lab's machines.
    return Server(LabState.load(LAB), labs_directory() / LAB / "own" / LAB)


@pytest.fixture(scope="module")
def server(machines: Server) -> Server:
    """A deployed shop with the page cache and RabbitMQ."""
    trivet(*machines.init, "--shop", "demo")
    machines.add_settings("cache_enabled: true", "rabbitmq_enabled: true")
    trivet("converge", machines.env, timeout=1800)
    wait_until_healthy(machines.env)
    trivet("deploy", machines.env, str(shop_directory()), "--yes")
    return machines
