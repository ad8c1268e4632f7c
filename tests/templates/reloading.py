# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what happens to database sessions that remain in an old HAProxy worker after a reload.

One MariaDB listens on the addresses of all nodes. ``test_proxy_reload.py`` runs this script next to HAProxy and the
agent of each Debian release, and reads its output.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.proxy import command
from trivet.node.services.proxy.haproxy import Runtime, list_old_workers

FIRST, SECOND, THIRD = NodeConfig.load().members
WRITER, READER = 3306, 3304


def soon(condition: Callable[[], object]) -> bool:
    end = time.monotonic() + 30
    while time.monotonic() < end:
        with contextlib.suppress(AgentError):
            if condition():
                return True
        time.sleep(0.1)
    return False


def session(port: int) -> subprocess.Popen[bytes]:
    """Start a client that runs a long statement."""
    argv = ["mariadb", "--no-defaults", "--skip-ssl", "--host=127.0.0.1", f"--port={port}", "--unbuffered", "-Ne"]
    client = subprocess.Popen([*argv, "SELECT 1; DO SLEEP(600)"], stdout=subprocess.PIPE)
    assert client.stdout and client.stdout.readline()
    return client


def reload() -> None:
    """Reload HAProxy as its systemd unit does."""
    before = Runtime().ask("show info").split("\nPid: ")[1].split()[0]
    command.run_save(argparse.Namespace(), {})
    os.kill(int(Path("/run/haproxy.pid").read_text()), signal.SIGUSR2)
    assert soon(lambda: f"\nPid: {before}\n" not in Runtime().ask("show info") and list_old_workers())


def write_to(name: str) -> None:
    assert soon(lambda: command.release(Runtime(), "db_writer", [name], [])["writer"] == name)


def main() -> None:
    write_to(FIRST.name)
    writes, reads = session(WRITER), session(READER)
    reload()
    time.sleep(3)
    print("outlive the reload:", writes.poll() is None and reads.poll() is None)
    print("in flight:", command.in_flight(Runtime(), "db_writer") == {FIRST.name: 1})
    write_to(THIRD.name)
    print("ends with a switchover:", soon(writes.poll))
    writes = session(WRITER)
    reload()
    subprocess.run(["ip", "address", "delete", f"{THIRD.address}/24", "dev", "eth0"], check=True)
    print("ends with its node:", soon(writes.poll))
    print("others go on:", reads.poll() is None)


if __name__ == "__main__":
    main()
