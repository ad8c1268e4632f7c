# SPDX-License-Identifier: GPL-3.0-or-later
"""SSH tunnels to each node's web server, which the firewall blocks from outside."""

from __future__ import annotations

import socket
import subprocess
from contextlib import closing

from trivet.errors import RemoteError
from trivet.machines.remote.login import ssh_command
from trivet.model.environment import Environment
from trivet.node.common.wait import attempts
from trivet.node.specs.web import NGINX_PORT

OPEN_SECONDS = 15


class WebTunnels:
    """Local ports forwarded to each node's web server. Entering the context opens the tunnels or raises a RemoteError.

    The ports are chosen on construction. A reboot would break a tunnel, so enter the context only when it is needed.
    """

    def __init__(self, environment: Environment) -> None:
        self._environment = environment
        self._ports = {node.name: _free_port() for node in environment.nodes}
        self._processes: list[subprocess.Popen[bytes]] = []

    @property
    def urls(self) -> tuple[str, ...]:
        """The base URL of each node's web server through its tunnel."""
        return tuple(f"http://127.0.0.1:{port}" for port in self._ports.values())

    def check(self) -> None:
        """Check that the tunnels can be opened. One node of three may be down, since a change may bring it back."""
        self._open(allowed_failures=len(self._ports) // 2)
        self.close()

    def __enter__(self) -> WebTunnels:
        self._open(allowed_failures=0)
        return self

    def _open(self, allowed_failures: int) -> None:
        port = self._environment.terms[NGINX_PORT]
        for node in self._environment.nodes:
            forward = f"127.0.0.1:{self._ports[node.name]}:127.0.0.1:{port}"
            ssh = ssh_command(node, "-o", "ControlPath=none")
            command = [*ssh, "-N", "-o", "ExitOnForwardFailure=yes", "-L", forward, node.login]
            self._processes.append(
                subprocess.Popen(
                    command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
                )
            )
        try:
            for name, port in self._ports.items():
                try:
                    _wait_for_response(name, port)
                except RemoteError:
                    if (allowed_failures := allowed_failures - 1) < 0:
                        raise
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_error: object) -> None:
        self.close()

    def close(self) -> None:
        for process in self._processes:
            process.terminate()
        for process in self._processes:
            process.wait(timeout=10)


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
        return port


def _wait_for_response(name: str, port: int) -> None:
    """Wait for an HTTP response. The local port accepts connections even if the node's sshd forbids forwarding."""
    # Imported here: it is slow to load, and every command that contacts a node imports this module.
    import http.client

    for _ in attempts(OPEN_SECONDS, 0.1):
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=OPEN_SECONDS)) as connection:
            try:
                connection.request("HEAD", "/")
                connection.getresponse()
                return
            except (OSError, http.client.HTTPException) as error:
                last_error = error
    raise RemoteError(
        f"cannot reach the web server of {name} through an SSH tunnel within {OPEN_SECONDS} s: {last_error}",
        "enable AllowTcpForwarding in /etc/ssh/sshd_config there; "
        "run the probe from the controller, because a grid machine's key cannot forward ports",
    ) from last_error
