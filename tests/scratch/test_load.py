# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the node-side command of `trivet db load` against a real Galera member."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator

import pytest

from trivet.machines.scratch import ScratchDatabase, scratch_database
from trivet.node.services.application.shell import CLIENTS, FRAGMENT_BYTES

SOCKET = "/run/mysqld/member.sock"
MEMBER = f"""
mariadb-install-db --no-defaults --user=mysql --datadir=/srv/member --skip-test-db --force >/dev/null 2>&1
setsid mariadbd --no-defaults --user=mysql --datadir=/srv/member --socket={SOCKET} --skip-networking \\
  --binlog-format=ROW --innodb-autoinc-lock-mode=2 --wsrep-on=ON --wsrep-provider=/usr/lib/galera/libgalera_smm.so \\
  --wsrep-cluster-address=gcomm:// --wsrep-node-address=127.0.0.1 </dev/null >/srv/member.log 2>&1 &
for attempt in $(seq 300); do
  mariadb --socket={SOCKET} -Ne "SHOW STATUS LIKE 'wsrep_ready'" 2>/dev/null | grep -q ON && exit 0
  sleep 0.2
done
tail /srv/member.log >&2
exit 1
"""
ROW = "('" + "x" * 1000 + "')"
"""A line of a dump has about a MiB of them."""
ROWS = 1000
LINES = 20


@pytest.fixture(scope="module")
def server() -> Iterator[ScratchDatabase]:
    with scratch_database(print, label="test-load") as database:
        database.run(["bash", "-c", MEMBER], timeout=120)
        yield database


def write_sets(server: ScratchDatabase) -> int:
    """Return the number of write sets that the member has replicated."""
    output = server.run(["mariadb", f"--socket={SOCKET}", "-Ne", "SHOW STATUS LIKE 'wsrep_replicated'"])
    return int(output.split()[1])


def test_large_transaction_is_replicated_in_fragments(server: ScratchDatabase) -> None:
    line = f"INSERT INTO big VALUES {','.join([ROW] * ROWS)};\n".encode()
    program, *options = CLIENTS["load"]
    argv = [program, f"--socket={SOCKET}", *options, "mysql"]
    server.run(argv, stdin="CREATE DATABASE shop; CREATE TABLE shop.big (a TEXT) ENGINE=InnoDB;")
    before = write_sets(server)
    argv[-1] = "shop"
    with server.stream(argv, stdin=subprocess.PIPE) as process:
        assert process.stdin is not None
        process.stdin.write(b"SET autocommit = 0;\nLOCK TABLES big WRITE;\n")
        for _ in range(LINES):
            process.stdin.write(line)
        process.stdin.write(b"UNLOCK TABLES;\nCOMMIT;\n")
    assert server.run([program, f"--socket={SOCKET}", "-Ne", "SELECT COUNT(*) FROM shop.big"]).split() == ["20000"]
    assert write_sets(server) - before >= LINES * ROWS * len(ROW) // FRAGMENT_BYTES


def test_the_same_command_loads_a_server_without_a_cluster(server: ScratchDatabase) -> None:
    assert server.run([*CLIENTS["load"], "mysql"], stdin="SELECT @@wsrep_on;") == "@@wsrep_on\n0\n"
