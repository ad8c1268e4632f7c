# SPDX-License-Identifier: GPL-3.0-or-later
"""All nodes lose power at once, and no acknowledged order is lost: `bin/test power`.

The series resumes after its last run, up to TRIVET_POWER_CUTS cuts. Remove ``.cache/power`` to start a new one.
"""

from __future__ import annotations

import json
import os
import random
import shutil
import statistics
import time
from pathlib import Path

import pytest

from tests.power.cluster import ORDERS, Cluster
from tests.power.conftest import RELEASE, Clusters
from tests.power.machine import CHECKOUT, cut

CUTS = int(os.environ.get("TRIVET_POWER_CUTS", "100"))
SERIES = CHECKOUT / ".cache" / os.environ.get("TRIVET_POWER_SERIES", "power") / RELEASE.name
COMMITS, ROUNDS = 300, 7


def cut_under_load(cluster: Cluster) -> None:
    cluster.order(random.choice(cluster.machines))
    time.sleep(random.uniform(0.2, 3.0))
    cut(cluster.machines)
    cluster.power_on()


def test_the_elected_member_has_every_order(clusters: Clusters, tmp_path: Path) -> None:
    with clusters(tmp_path) as cluster:
        cluster.form()
        cut_under_load(cluster)
        assert cluster.acknowledged() - set(cluster.elect().ask("sql", ORDERS).split()) == set()


@pytest.mark.long
def test_orders_are_lost_where_commits_are_not_synced(clusters: Clusters, tmp_path: Path) -> None:
    """Control test: the disks do lose unsynced writes, so the other tests are meaningful."""
    with clusters(tmp_path, database_sync_commits=False) as cluster:
        cluster.form()
        for _ in range(5):
            cut_under_load(cluster)
            cluster.recover(by_election=False)
            if cluster.acknowledged() - cluster.orders()[0]:
                return
    pytest.fail("five cuts lost nothing")


@pytest.mark.long
def test_measures_the_cost_of_syncing(clusters: Clusters, tmp_path: Path) -> None:
    commits = "INSERT INTO shop.orders VALUES (UUID_SHORT());" * COMMITS
    taken: dict[tuple[int, int], list[float]] = {(2, 0): [], (1, 1): []}
    with clusters(tmp_path) as cluster:
        cluster.form()
        for redo, binary in [*taken] * ROUNDS:
            cluster.each("sql", f"SET GLOBAL innodb_flush_log_at_trx_commit = {redo}, GLOBAL sync_binlog = {binary}")
            began = time.monotonic()
            cluster.machines[0].ask("sql", commits)
            taken[redo, binary].append((time.monotonic() - began) / COMMITS * 1000)
        assert len(cluster.each("sql", "SELECT id FROM shop.orders")[0].split()) == 2 * ROUNDS * COMMITS
    for name, times in zip(("not synced", "synced"), taken.values(), strict=True):
        print(f"{name}: {statistics.median(times):.1f} ms a commit ({min(times):.1f} to {max(times):.1f})")


@pytest.mark.long
def test_a_series_of_cuts_loses_no_order(clusters: Clusters) -> None:
    record = SERIES / "cuts.jsonl"
    done = [json.loads(line) for line in record.read_text().splitlines()] if record.exists() else []
    assert not any(row["lost"] or row.get("not_restored") for row in done), record
    if not done:
        shutil.rmtree(SERIES, ignore_errors=True)
    with clusters(SERIES) as cluster:
        if done:
            cluster.power_on()
            cluster.recover(by_election=False)
        else:
            cluster.form()
        for number in range(len(done) + 1, CUTS + 1):
            row = one_cut(cluster, number)
            print(row)
            with record.open("a") as stream:
                print(json.dumps(row), file=stream)
            assert not row["lost"] and not row.get("not_restored")


def one_cut(cluster: Cluster, number: int) -> dict[str, object]:
    """Cut the power once. Every third cut forces an election; every tenth also tests a point-in-time restore."""
    if restores := number % 10 == 0:
        random.choice(cluster.machines).ask("back_up")
    cut_under_load(cluster)
    way, acknowledged = cluster.recover(by_election=number % 3 == 0), cluster.acknowledged()
    first, *others = cluster.orders()
    assert others == [first, first], "the members differ"
    row = {"cut": number, "recovered": way, "acknowledged": len(acknowledged), "lost": len(acknowledged - first)}
    row["positions"] = sorted({value.strip() for value in cluster.each("sql", "SELECT @@gtid_binlog_pos")})
    if restores:
        for machine in random.sample(cluster.machines, 3):
            # Give each member something to upload, even one that lost its logs.
            machine.ask("sql", f"INSERT INTO shop.orders VALUES ({time.time_ns()})")
            machine.ask("ship")
        row["not_restored"] = len(acknowledged - set(cluster.machines[0].ask("restored", ORDERS).split()))
        row["backup_due"] = cluster.machines[0].ask("gap")
    return row
