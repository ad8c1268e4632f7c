# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for MariaDB and its Galera state files."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.faults.kinds import DATA, NO_FAILURE, Daemon, Faults, script
from trivet.chaos.scenario import FaultInjector, Goal, Scenario, Targets, Where
from trivet.node.services.database.repair import serves_database
from trivet.node.specs.database import DATA_DIRECTORY

REJOIN_SECONDS = 300.0
DATA_PATH = DATA_DIRECTORY.default
KILL_DATABASE = """\
systemctl kill --signal=KILL --kill-whom=main mariadb
tries=0
while pidof mariadbd >/dev/null && [ $tries -lt 50 ]; do tries=$((tries + 1)); sleep 0.1; done
"""
DELETE_POSITION = f"rm -f {DATA_PATH}/grastate.dat {DATA_PATH}/gvwstate.dat {DATA_PATH}/galera.cache\n"
# Simulates a state transfer interrupted by a power loss: its marker and pid files name a dead process.
STALE_TRANSFER = f"""\
sleep 0 & dead=$!; wait $dead
for file in sst_in_progress wsrep_sst.pid; do
    echo $dead >{DATA_PATH}/$file && chown mysql:mysql {DATA_PATH}/$file
done
"""


def corruption_scenarios() -> Iterator[Scenario]:
    yield Scenario(
        "galera-state-corrupted",
        DATA,
        f"kill MariaDB on {Where.READER} and overwrite grastate.dat with random bytes",
        Where.READER,
        script(KILL_DATABASE + f"head -c 512 /dev/urandom >{DATA_PATH}/grastate.dat"),
        limit=REJOIN_SECONDS,
        mend=_repair_database,
    )
    yield Scenario(
        "galera-stale-transfer",
        DATA,
        f"kill MariaDB on {Where.READER}, delete its position and leave stale state transfer files",
        Where.READER,
        script(KILL_DATABASE + DELETE_POSITION + STALE_TRANSFER),
        limit=REJOIN_SECONDS,
        mend=_repair_database,
    )


def _repair_database(injector: FaultInjector, targets: Targets) -> None:
    remove_state = f"rm -f {DATA_PATH}/sst_in_progress {DATA_PATH}/wsrep_sst.pid {DATA_PATH}/grastate.dat"
    injector.on(
        targets.victim, f"systemctl stop mariadb; {remove_state}; systemctl start mariadb", seconds=REJOIN_SECONDS
    )


FAULTS = Faults(
    daemons=(
        Daemon("mariadb-reader", "MariaDB", "mariadb.service", Where.READER, NO_FAILURE, limit=240),
        Daemon("mariadb-writer", "MariaDB", "mariadb.service", Where.WRITER, Goal(gap=1), limit=240),
    ),
    damages=corruption_scenarios,
    serves=serves_database,
)
