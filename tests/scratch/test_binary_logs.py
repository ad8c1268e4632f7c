# SPDX-License-Identifier: GPL-3.0-or-later
"""How much a restore replays of real binary logs that are truncated or corrupt."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

import trivet
from trivet.machines.scratch import EXCHANGE, ScratchDatabase, scratch_database, scratch_image
from trivet.node.agent import archive

SERVER = """
set -e
start() {
  setsid mariadbd --no-defaults --user=mysql --datadir=/var/lib/mysql --socket=/run/log.sock --pid-file=/run/log.pid \\
    --skip-networking --log-bin=binlog --binlog-format=ROW --server-id=1 --innodb-buffer-pool-size=32M \\
    </dev/null >/var/log/log-server 2>&1 &
  until mariadb -S /run/log.sock -e 'SELECT 1' >/dev/null 2>&1; do sleep 0.2; done
}
row() { mariadb -S /run/log.sock -e "INSERT INTO s.t VALUES ($1, REPEAT('x', 100)); $2"; }
chmod 1777 /run
start
mariadb -S /run/log.sock -e 'CREATE DATABASE s; CREATE TABLE s.t (id INT PRIMARY KEY, a VARCHAR(200)) ENGINE=InnoDB'
row 1; row 2 'FLUSH BINARY LOGS'
row 3; row 4 'FLUSH BINARY LOGS'
row 5
kill -9 "$(cat /run/log.pid)"
while kill -0 "$(cat /run/log.pid)" 2>/dev/null; do sleep 0.1; done
truncate -s -60 "$(ls /var/lib/mysql/binlog.?????? | tail -n 1)"
start
row 6 'FLUSH BINARY LOGS'
kill "$(cat /run/log.pid)"
"""
LOOK = f"""
import json, shutil, sys
from pathlib import Path
sys.path.insert(0, "{EXCHANGE}/agent.pyz")
from trivet.node.common.errors import AgentError
from trivet.node.services.backup.binlog_check import replayable_logs as intact
copies = Path("/tmp/copies")
shutil.rmtree(copies, ignore_errors=True)
copies.mkdir()
logs = [Path(shutil.copy(path, copies)) for path in sorted(Path("/var/lib/mysql").glob("binlog.??????"))[:4]]
exec(sys.argv[1])
messages = []
try:
    good = [path.name for path in intact(logs, float(sys.argv[2]), messages.append)]
except AgentError as problem:
    good, messages = [], [str(problem)]
print(json.dumps([len(good), *messages]))
"""
CUT = "open(logs[{0}], 'r+b').truncate(logs[{0}].stat().st_size - 150)"
FLIP = "data = bytearray(logs[1].read_bytes()); data[-200] ^= 1; logs[1].write_bytes(data)"


@pytest.fixture(scope="module", params=["bookworm", "trixie"])
def server(request: pytest.FixtureRequest) -> Iterator[ScratchDatabase]:
    """Create four logs. The third is from a server that lost power during a write."""
    with scratch_database(print, label="test-binary-logs", image=scratch_image(request.param)) as database:
        database.stop()
        (database.path / "agent.pyz").write_bytes(archive.build(Path(trivet.__file__).parent))
        database.run(["bash", "-c", SERVER])
        yield database


@pytest.mark.parametrize(
    ("damage", "until", "good", "message"),
    [
        ("pass", "inf", 4, ""),
        (CUT.format(-1), "inf", 4, "the last binary log is incomplete: changes after"),
        (CUT.format(0), "inf", 0, "binlog.000001 is damaged: use --to"),
        (CUT.format(0), "1", 1, ""),
        (FLIP, "inf", 0, "binlog.000002 is damaged: use --to"),
        ("del logs[1]", "inf", 0, "the binary log before binlog.000003 is missing"),
    ],
)
def test_reports_missing_changes(server: ScratchDatabase, damage: str, until: str, good: int, message: str) -> None:
    result = json.loads(server.run(["python3", "-I", "-c", LOOK, damage, until]))
    assert result[0] == good, result
    assert message in " ".join(result[1:])
    assert bool(message) == bool(result[1:])
