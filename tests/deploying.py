# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers to deploy to a lab under load and check the result."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

from testinfra.host import Host

from trivet.api import measured
from trivet.changes.deploy import DeployReport, Deploys, Source
from trivet.model import Environment
from trivet.node.common import standby
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS, build_and_plan
from trivet.paths import state_directory

RATE = float(os.environ.get("TRIVET_SCENARIO_RATE", "15"))
"""Visits per second. At 35, two slow cores have almost no time left for the change itself."""


def edit(path: Path, before: str, after: str) -> None:
    text = path.read_text(encoding="utf-8")
    assert before in text, path
    path.write_text(text.replace(before, after), encoding="utf-8")


def deploy(environment: Environment, shop: Path, listener: Callable[[Any], None] = print) -> DeployReport:
    with (
        Deploys(environment, listener) as deploys,
        build_and_plan(environment, deploys, Source(shop), print) as prepared,
    ):
        return deploys.apply(prepared.plan, prepared.composed, prepared.release)


def serving(nodes: list[Host]) -> set[str]:
    return {node.check_output("readlink /etc/trivet/application/current") for node in nodes}


def answered(nodes: list[Host]) -> set[str]:
    """Return the release markers in the nodes' pages."""
    page = "curl -sf -H 'Host: shop.example' http://127.0.0.1:8080/ | grep -o 'release: [0-9a-f]*' | sort -u"
    return {node.check_output(page) for node in nodes}


def leaves_nothing(nodes: list[Host]) -> None:
    """Assert that no candidate, hook, flag, cron pause or extra instance is left."""
    for node in nodes:
        assert json.loads(node.check_output("trivet-agent flags list"))["flags"] == []
        assert json.loads(node.check_output("trivet-agent cron list"))["paused"] is None
        assert not node.file("/etc/nginx/trivet/candidate.conf").exists
        units = node.check_output("systemctl list-units --plain --no-legend 'trivet-app@*' 'trivet-hook-*'")
        on_standby = node.check_output(f"cat {standby.FILE} || true").split()
        assert len([line for line in units.splitlines() if line.split()[0] not in on_standby]) == 1, units
        workers = node.check_output("systemctl list-units --plain --no-legend 'trivet-worker@*'")
        assert len(workers.splitlines()) == 1, workers


def under_load(environment: Environment, shop: Path, name: str) -> tuple[Any, DeployReport]:
    report, done = measured(
        environment,
        RATE,
        lambda heard: deploy(environment, shop, heard),
        patience=DEPLOY_TIMEOUT_SECONDS,
        before=5.0,
        listener=print,
    )
    folder = state_directory() / environment.label
    (folder / f"deploy-{name}-report.json").write_text(json.dumps(report.to_json()))
    assert report.total.failures == 0, report.failures
    assert report.orders.verified
    assert report.orders.found == report.orders.acknowledged > 0
    return report, done
