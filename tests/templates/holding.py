# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which connections make HAProxy send its database writer to a peer.

``test_proxy_reload.py`` runs this script in the same setup as ``reloading.py``. The peer is a second HAProxy.
"""

from __future__ import annotations

import argparse
import socket
import subprocess
import time
from pathlib import Path

from reloading import FIRST, SECOND, WRITER, session, soon, write_to

from trivet.node.services.proxy import command
from trivet.node.services.proxy.haproxy import Runtime

PEER = Runtime(Path("/run/peer.sock"))
PEER_CONFIGURATION = f"""global
  localpeer {SECOND.name}
  stats socket {PEER.path} level admin
peers trivet
  peer {FIRST.name} {FIRST.address}:10000
  peer {SECOND.name} {SECOND.address}:10000
backend db_writer
  stick-table type integer size 1k nopurge peers trivet store server_id,server_key
"""


def peer_knows_the_writer() -> bool:
    return f"server_key={FIRST.name}" in PEER.ask("show table db_writer")


def clear_peer() -> None:
    time.sleep(1)
    PEER.tell("clear table db_writer")
    assert not peer_knows_the_writer()


def main() -> None:
    Path("peer.cfg").write_text(PEER_CONFIGURATION)
    subprocess.run(["haproxy", "-D", "-f", "peer.cfg"], check=True)
    write_to(FIRST.name)
    session(WRITER).kill()
    assert soon(peer_knows_the_writer)
    # The first full synchronization of the tables takes up to 10 s.
    time.sleep(10)
    clear_peer()
    session(WRITER).kill()
    print("sent by a connection:", soon(peer_knows_the_writer))
    command.run_hold(argparse.Namespace(backend="db_writer", wait=0), {})
    clear_peer()
    with socket.create_connection(("127.0.0.1", WRITER), timeout=10) as held:
        time.sleep(2)
        print("sent by a held connection:", peer_knows_the_writer())
        write_to(FIRST.name)
        print("held connection continues:", b"MariaDB" in held.recv(100))


if __name__ == "__main__":
    main()
