# SPDX-License-Identifier: GPL-3.0-or-later
"""Take over, under load, a lab that an earlier release created: `bin/test takeover`. It needs the Git history."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest

from tests.failures.commands import healthy, trivet
from trivet.api import Environment, measured
from trivet.paths import collection_root, shop_directory

LAB = "takeover"
COMMIT = "260d6c55"
RATE = 10.0
DEPLOY_REQUEST_TIMEOUT_SECONDS = 310.0


@pytest.fixture(scope="module")
def earlier_instance(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Create, converge and deploy the lab with the earlier release, and return the active instance."""
    checkout = tmp_path_factory.mktemp(COMMIT)
    archive = subprocess.check_output(["git", "archive", COMMIT], cwd=collection_root())
    subprocess.run(["tar", "--extract", "--directory", checkout], input=archive, check=True)

    def earlier_trivet(*arguments: str) -> str:
        command = [sys.executable, "-P", "-m", "trivet.cli.main", *arguments]
        variables = os.environ | {"PYTHONPATH": str(checkout / "src")}
        result = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=1800)
        assert result.returncode == 0, result.stdout[-3000:] + result.stderr
        return result.stdout

    assert "rollout" not in earlier_trivet("--help"), "the current code was imported"
    earlier_trivet("lab", "up", LAB, "--like", "production")
    earlier_trivet("converge", LAB)
    earlier_trivet("deploy", LAB, str(checkout / "demo/store"), "--yes")
    return active_instance()


def active_instance() -> str:
    return trivet("ssh", LAB, "--machine", "--", "readlink", "/etc/trivet/application/current").stdout.strip()


def test_converge_resize_deploy_and_rollback_fail_no_request(earlier_instance: str) -> None:
    assert earlier_instance and healthy(LAB)
    assert "deploy" in trivet("rollout", "history", LAB).stdout, "the earlier release's journal is readable"

    def take_over(_listener: object) -> None:
        trivet("converge", LAB, timeout=1800)
        print(trivet("upscale", LAB, "--size", "12", "--yes", timeout=1800).stdout)
        trivet("deploy", LAB, str(shop_directory()), "--yes")
        assert active_instance() != earlier_instance
        trivet("rollback", LAB, "--yes")

    report, _ = measured(Environment.load(LAB).description, RATE, take_over, patience=DEPLOY_REQUEST_TIMEOUT_SECONDS)
    print(f"{report.total.failures} of {report.total.requests} requests failed")
    assert report.total.failures == 0, report.failures
    assert report.orders.verified and report.orders.found == report.orders.acknowledged > 0
    assert active_instance() == earlier_instance


def test_the_lab_is_healthy_and_converged(earlier_instance: str) -> None:
    assert healthy(LAB)
    events = map(json.loads, trivet("converge", LAB, "--full", "--json", timeout=1800).stdout.splitlines())
    assert [event["task"] for event in events if event.get("state") == "changed"] == []
