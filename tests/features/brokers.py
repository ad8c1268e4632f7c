# SPDX-License-Identifier: GPL-3.0-or-later
"""SSH tunnels to the RabbitMQ of a lab."""

from __future__ import annotations

import contextlib
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass

from tests.features.messages import Login
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.secrets import read_vault, secrets_file
from trivet.machines.lab import LabState
from trivet.machines.remote.login import ssh_command
from trivet.model.environment import Node

PORT = 5672
OPEN_SECONDS = 60


class Tunnels:
    """Local ports that are forwarded to each node. A tunnel is reopened when its node is back."""

    def __init__(self, nodes: list[Node], target: str) -> None:
        self._stop = threading.Event()
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self.ports = {node.name: _free_port() for node in nodes}
        for node in nodes:
            threading.Thread(target=self._keep, args=(node, target.format(address=node.address)), daemon=True).start()

    def _keep(self, node: Node, target: str) -> None:
        forward = f"127.0.0.1:{self.ports[node.name]}:{target}:{PORT}"
        command = [*ssh_command(node), "-N", "-o", "ExitOnForwardFailure=yes", "-L", forward, node.login]
        while not self._stop.is_set():
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self._processes[node.name] = process
            process.wait()
            self._stop.wait(0.5)

    def close(self) -> None:
        """Close all tunnels."""
        self._stop.set()
        for process in self._processes.values():
            process.terminate()


@dataclass(frozen=True)
class Brokers:
    """Logins through the nodes' HAProxy, as an application connects, and directly to each broker."""

    proxies: Login
    direct: dict[str, Login]


@contextlib.contextmanager
def tunnels_to_brokers(lab: LabState) -> Iterator[Brokers]:
    environment = load_environment(lab.name)
    password = read_vault(secrets_file(environment))["trivet_secrets"]["rabbitmq_password"]
    to_proxies = Tunnels(list(environment.nodes), "127.0.0.1")
    to_brokers = Tunnels(list(environment.nodes), "{address}")

    def login(*ports: int) -> Login:
        return Login(tuple(("127.0.0.1", port) for port in ports), "shop", "shop", password)

    try:
        for port in (*to_proxies.ports.values(), *to_brokers.ports.values()):
            wait_open(port)
        yield Brokers(
            proxies=login(*to_proxies.ports.values()),
            direct={name: login(port) for name, port in to_brokers.ports.items()},
        )
    finally:
        to_proxies.close()
        to_brokers.close()


def wait_open(port: int) -> None:
    """Wait until a tunnel accepts connections."""
    end = time.monotonic() + OPEN_SECONDS
    while time.monotonic() < end:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
            return
        time.sleep(0.2)
    raise AssertionError(f"no tunnel at port {port}")


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
        return port
