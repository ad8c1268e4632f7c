# SPDX-License-Identifier: GPL-3.0-or-later
"""A one-node lab for an application that is not a shop: `bin/test foreign`.

TRIVET_FOREIGN_LAB names the lab (default ``wiki``), which is created from `tests/foreign/inventory` if missing.
"""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

import pytest

from tests.failures.commands import on, trivet
from tests.foreign.client import Wiki
from trivet.api import Environment
from trivet.machines.lab import LabState
from trivet.paths import collection_root


@pytest.fixture(scope="session")
def lab() -> LabState:
    """Return the converged lab."""
    name = os.environ.get("TRIVET_FOREIGN_LAB", "wiki")
    inventory = collection_root() / "tests" / "foreign" / "inventory"
    trivet("lab", "up", name, "--like", str(inventory), timeout=1800)
    trivet("converge", name, timeout=1800)
    return LabState.load(name)


@pytest.fixture(scope="session")
def environment(lab: LabState) -> Environment:
    return Environment.load(lab.name)


@pytest.fixture(scope="session")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a copy of the wiki's project, which the tests change between releases."""
    source = collection_root() / "tests" / "applications" / "wiki"
    return Path(shutil.copytree(source, tmp_path_factory.mktemp("project") / "wiki"))


@pytest.fixture(scope="session")
def visitor(lab: LabState, environment: Environment) -> Wiki:
    """Return an anonymous client."""
    return Wiki(lab.gateways[0], environment.description.domain)


@pytest.fixture(scope="session")
def author(lab: LabState, environment: Environment) -> Wiki:
    """Return the administrator's client. It logs in once, so its session must survive deploys."""
    secrets = on(lab.nodes[0].name, "cat /srv/shared/private/secrets.php")
    match = re.search(r"'admin_password' => '([0-9a-f]+)'", secrets)
    assert match is not None
    wiki = Wiki(lab.gateways[0], environment.description.domain)
    wiki.log_in("Admin", match[1])
    return wiki
