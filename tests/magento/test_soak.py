# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the Magento in TRIVET_MAGENTO under load for TRIVET_SOAK_MINUTES, with eight deploys, a resize and a backup."""

from __future__ import annotations

import os
import time
from dataclasses import dataclass

import pytest

from tests.failures.commands import describe_failures
from tests.labs import wait_until_healthy
from tests.magento.changes import change_template, markers
from tests.magento.lab import ShopLab
from tests.magento.usage import (
    DISK,
    INODES,
    MEMORY,
    NOISE,
    OPEN_FILES,
    Key,
    Usage,
    growing,
    history,
    measure_usage,
)
from trivet.api import load_environment, measured
from trivet.probe import ProbeReport

ROUNDS, RESIZE_ROUND, BACKUP_ROUND = 8, 0, 2
"""The resize comes first, because it restarts every service."""
RATE = 2.0
REQUEST_TIMEOUT_SECONDS = 30.0


@dataclass(frozen=True)
class Round:
    report: ProbeReport
    usage: Usage
    crons: int
    """The cron jobs that have succeeded in this round."""


def run_round(lab: ShopLab, number: int, seconds: float) -> Round:
    """Deploy once, keep the load on until the time is over, and measure the nodes under that load."""
    deadline, (began,) = time.monotonic() + seconds, lab.sql("SELECT UTC_TIMESTAMP()")

    def work(_listener: object) -> Usage:
        if number == RESIZE_ROUND:
            lab.change("upscale", "--size", "6" if lab.state.size == "12" else "12")
        marker = change_template(lab)
        lab.deploy()
        assert markers(lab) == {marker}
        if number == BACKUP_ROUND:
            lab.back_up()
        time.sleep(max(0.0, deadline - time.monotonic()))
        return measure_usage([node.name for node in lab.state.nodes])

    environment = load_environment(lab.name)
    report, usage = measured(environment, RATE, work, contract="magento", patience=REQUEST_TIMEOUT_SECONDS, before=0)
    (schedule,) = lab.sql("SHOW TABLES LIKE '%cron_schedule'")
    (crons,) = lab.sql(f"SELECT COUNT(*) FROM {schedule} WHERE status = 'success' AND executed_at >= '{began}'")
    print(f"round {number + 1}: {crons} cron jobs; {report.total}; {report.orders}", flush=True)
    return Round(report, usage, int(crons))


@pytest.fixture(scope="module")
def rounds(lab: ShopLab, products: object) -> list[Round]:
    seconds = float(os.environ["TRIVET_SOAK_MINUTES"]) * 60 / ROUNDS
    wait_until_healthy(lab.name)
    return [run_round(lab, number, seconds) for number in range(ROUNDS)]


def test_no_request_fails(rounds: list[Round]) -> None:
    failed = [describe_failures(item.report) for item in rounds if item.report.total.failures]
    print(f"{sum(item.report.total.requests for item in rounds)} requests")
    assert not failed, "\n".join(failed)


def test_no_order_is_lost(rounds: list[Round]) -> None:
    for orders in (item.report.orders for item in rounds):
        assert orders.verified and orders.found == orders.acknowledged > 0, orders


def test_crons_keep_running(rounds: list[Round]) -> None:
    assert all(item.crons for item in rounds), [item.crons for item in rounds]


def test_resource_usage_stays_level(lab: ShopLab, rounds: list[Round]) -> None:
    series = [item.usage for item in rounds]
    print(*(history(series, key) for key, value in sorted(series[-1].items()) if value > NOISE[key.resource]), sep="\n")
    expected = [("mariadb", MEMORY), ("mariadb", OPEN_FILES), ("/var/log", DISK), ("/var/log", INODES)]
    assert {Key(node.name, *item) for node in lab.state.nodes for item in expected} <= set(series[-1])
    assert not (keys := list(growing(series))), "\n".join(history(series, key) for key in keys)


def test_the_cluster_is_healthy_afterwards(lab: ShopLab, rounds: list[Round]) -> None:
    wait_until_healthy(lab.name)
