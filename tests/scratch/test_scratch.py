# SPDX-License-Identifier: GPL-3.0-or-later
"""Real scratch databases, a few seconds each. Run `pytest tests/scratch` as root on Debian."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from trivet.errors import GridError
from trivet.machines.scratch import EXCHANGE, ScratchDatabase, scratch_database

LABEL = "test-scratch"
ROOT = Path(__file__).parents[2]
PROGRAM = f"""
import sys, time
sys.path.insert(0, {str(ROOT / "src")!r})
from trivet.machines.scratch import scratch_database
with scratch_database(print, label={LABEL!r}) as server:
    print("ready", flush=True)
    # Python 3.15 handles a signal that arrives during print() only after the next sleep, so each one is short.
    for _ in range(600):
        time.sleep(0.1)
"""


def containers() -> list[str]:
    """Return the names of these tests' containers."""
    command = ["incus", "list", f"user.trivet.scratch={LABEL}", "--format", "csv", "--columns", "n"]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.split()


def count(server: ScratchDatabase) -> int:
    return int(server.sql("SELECT COUNT(*) FROM numbers", "shop"))


def test_physical_backup_replaces_the_data() -> None:
    with scratch_database(print, label=LABEL) as server:
        server.sql("CREATE DATABASE shop; CREATE TABLE shop.numbers SELECT seq FROM mysql.seq_1_to_1000")
        with pytest.raises(GridError, match="Unknown database 'no'"):
            server.sql("SELECT 1", "no")
        server.run(["mariadb-backup", "--backup", f"--target-dir={EXCHANGE}/backup"])
        server.run(["mariadb-backup", "--prepare", f"--target-dir={EXCHANGE}/backup"])
        assert (server.path / "backup" / "shop").is_dir()
        server.sql("DELETE FROM numbers", "shop")
        assert count(server) == 0
        server.stop()
        inside = server.data_directory
        server.run(["sh", "-ec", f"rm -r {inside}/*; cp -r {EXCHANGE}/backup/* {inside}/"])
        server.start()
        assert count(server) == 1000
        # It has no network access, not even to the host.
        assert [line.split()[1] for line in server.run(["ip", "-brief", "-4", "address"]).splitlines()] == ["UNKNOWN"]
        with server.stream(["mariadb-dump", "shop"]) as process:
            assert process.stdout is not None and b"CREATE TABLE `numbers`" in process.stdout.read()
        with pytest.raises(GridError, match="no such"), server.stream(["sh", "-c", "echo no such >&2; exit 3"]):
            pass
        folder = server.path
    assert containers() == [] and not folder.exists()


@pytest.mark.parametrize("sent", [signal.SIGTERM, signal.SIGKILL])
def test_container_is_removed_after_its_process_ends(sent: signal.Signals) -> None:
    with subprocess.Popen([sys.executable, "-c", PROGRAM], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as owner:
        assert owner.stdout is not None
        while b"ready" not in (line := owner.stdout.readline()):
            assert line
        os.kill(owner.pid, sent)
        owner.wait(30)
    assert bool(containers()) == (sent is signal.SIGKILL)
    with scratch_database(print, label="another") as server:
        assert containers() == [] and server.sql("SHOW DATABASES LIKE 'shop'") == ""
