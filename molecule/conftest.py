# SPDX-License-Identifier: GPL-3.0-or-later
"""The nodes of the scenario's lab, as testinfra hosts."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
import testinfra
from testinfra.host import Host

from trivet.machines.lab import LabState
from trivet.node.specs.debian import RELEASES, Release
from trivet.operations.demo_project import copy_demo_shop


@pytest.fixture(scope="session")
def lab() -> LabState:
    return LabState.load(os.environ["TRIVET_SCENARIO_LAB"])


@pytest.fixture(scope="session")
def release(lab: LabState) -> Release:
    """The nodes' Debian release."""
    return RELEASES[lab.release]


@pytest.fixture(scope="module")
def shop(release: Release, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the demo project that requires the nodes' PHP version."""
    return copy_demo_shop(release.name, tmp_path_factory.mktemp("project") / "shop")


@pytest.fixture(scope="session")
def nodes(lab: LabState, tmp_path_factory: pytest.TempPathFactory) -> list[Host]:
    configuration = tmp_path_factory.mktemp("ssh") / "config"
    configuration.write_text(
        f"Host *\n  User root\n  IdentityFile {lab.ssh_key}\n  UserKnownHostsFile {lab.known_hosts}\n"
        "  BatchMode yes\n  LogLevel ERROR\n"
    )
    return [testinfra.get_host(f"ssh://{node.address}?ssh_config={configuration}") for node in lab.nodes]
