# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the guard's real API reach the simulated nodes of :mod:`tests.templates.edge`."""

from __future__ import annotations

import os
import socket
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from tests.templates.edge import Node
from trivet.api import Environment, Guard
from trivet.machines.remote import Nodes
from trivet.node.specs.guard import UNIT
from trivet.node.specs.web import POOL_FILE

LOG = "/var/log/journal.txt"
PHP_WORKERS = 4


@contextmanager
def journal(node: Node) -> Iterator[None]:
    """Collect HAProxy's log for a stand-in of journalctl, because the node has no systemd."""
    node.write(LOG, "")
    node.write("/usr/local/bin/journalctl", f"#!/bin/sh\nexec tac {LOG}\n", 0o755)
    node.write("/var/lib/haproxy/dev/keep", "")
    directory = os.open(node.root / "var/lib/haproxy/dev", os.O_RDONLY)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        # The whole path is too long for a socket.
        listener.bind(path := f"/proc/self/fd/{directory}/log")
        Path(path).chmod(0o666)
        os.close(directory)

        def copy() -> None:
            with (node.root / LOG.lstrip("/")).open("ab", buffering=0) as file:
                while message := listener.recv(65536):
                    file.write(f"{time.time():.6f} {node.name} ".encode() + message[message.index(b"haproxy[") :])

        thread = threading.Thread(target=copy)
        thread.start()
        try:
            yield
        finally:
            listener.shutdown(socket.SHUT_RD)
            thread.join()


@contextmanager
def guarded(folder: Path, machines: Sequence[Node]) -> Iterator[Guard]:
    """Start the guard's daemon on each machine."""
    by_name = {machine.name: machine for machine in machines}
    with pytest.MonkeyPatch.context() as patch, ExitStack() as stack:
        patch.setattr(Nodes, "_build_argv", lambda _self, node, command: by_name[node.name].inside(*command))
        for machine in machines:
            stack.enter_context(journal(machine))
            if not machine.name.startswith("edge"):
                machine.write(str(POOL_FILE), f"pm.max_children = {PHP_WORKERS}\n")
            machine.agent("compile")
            machine.start(UNIT)
        yield Environment.load(str(folder / "inventory")).guard
