# SPDX-License-Identifier: GPL-3.0-or-later
"""All features together on one lab: `bin/test features`."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from tests.failures.commands import trivet
from tests.failures.store import LOGS_SECONDS, shipped
from tests.features.brokers import Brokers, tunnels_to_brokers
from tests.features.lab import running
from tests.features.solr import with_solr
from tests.labs import wait_until_healthy
from tests.metrics.traffic import clear_alerts, eventually, with_slow_pages
from trivet.api import load_environment
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.operations.demo_project import copy_demo_shop

pytest.register_assert_rewrite("tests.console.browsing")


@pytest.fixture(scope="session")
def lab() -> Iterator[LabState]:
    with running() as state:
        yield state


@pytest.fixture(scope="session")
def environment(lab: LabState, tmp_path_factory: pytest.TempPathFactory) -> Environment:
    """The lab, whose shop uses Solr and has slow and broken pages. It keeps the alerts from this deploy on."""
    # A lab that was restored from a snapshot alerts until it uploads its binary logs again.
    eventually(lambda: time.time() - shipped(lab.nodes[0].name).get("at", 0) < LOGS_SECONDS, 600)
    clear_alerts(loaded := load_environment(lab.name))
    shop = with_slow_pages(with_solr(copy_demo_shop(lab.release, tmp_path_factory.mktemp("project") / "shop")))
    trivet("deploy", lab.name, str(shop), "--yes")
    return loaded


@pytest.fixture(scope="session")
def brokers(lab: LabState) -> Iterator[Brokers]:
    with tunnels_to_brokers(lab) as opened:
        yield opened


@pytest.fixture(autouse=True)
def healthy_before(lab: LabState) -> None:
    wait_until_healthy(lab.name)
