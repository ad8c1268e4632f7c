# SPDX-License-Identifier: GPL-3.0-or-later
"""A client for this node's HAProxy runtime API, and a model of HAProxy's server selection."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.health.config import HAPROXY_SOCKET
from trivet.node.services.proxy.collect import stat_rows, sticky_server
from trivet.node.services.proxy.facts import HOLD_SERVER
from trivet.node.specs import database, gateway, host
from trivet.node.specs.registry import BACKENDS, HOLDS

CHECK_PORT = host.AGENT_PORT.default
"""The port on which every agent serves HAProxy's agent checks."""
HOLD_PORTS = {name: port.default for name, port in HOLDS.items()}
"""The hold port of each backend whose connections can be held."""
STICKY_BACKEND = database.WRITER.name
BACKEND_SERVICES = {name: backend.asks for name, backend in BACKENDS.items()}
"""The agent check request of each backend: the service whose drain flag applies.

No drain flag applies to a Redis primary, because it has no substitute. A node switches its primaries over before it is
drained, but Sentinel may promote it again at any time if the primary's node dies.
"""
DRAINED_RESPONSE = "up 0%"
ACTIVE_RESPONSE = "up 100%"
SWITCHOVER_BACKEND = gateway.SWITCHOVER_BACKEND
"""Has one server as a switch for each backend in HOLD_PORTS. Maintenance sends new connections to the hold port."""
HOLD_LIMITS = {name: backend.hold_limit_seconds for name, backend in BACKENDS.items() if backend.hold}
"""The agent releases a hold after this many seconds: its owner has probably died, and few clients wait for 10 s.

A switchover's own timeout is shorter (``trivet.changes.rollout.steps``)."""
HELD_BY_RUN = frozenset(name for name, backend in BACKENDS.items() if backend.held_by_run)
RESPONSE_TIMEOUT_SECONDS = 2.0


@dataclass(frozen=True)
class Server:
    """A server in the output of ``show stat``."""

    backend: str
    name: str
    number: int
    status: str
    backup: bool
    weight: int
    sessions: int
    address: str
    check: str
    unchanged_seconds: int = 0
    """Seconds since ``status`` last changed."""

    @property
    def up(self) -> bool:
        """Whether it is healthy and not in maintenance. A server without a check counts as healthy."""
        return self.status.startswith("UP") or self.status == "no check"

    @property
    def state(self) -> str:
        """``UP``, ``DRAIN``, ``DOWN`` or ``MAINT``.

        The agent drains a server by setting its weight to 0, which HAProxy itself still reports as UP.
        """
        if self.up:
            return "UP" if self.weight > 0 else "DRAIN"
        word = self.status.split()[0]
        return word if word in ("DRAIN", "MAINT") else "DOWN"

    @property
    def is_late(self) -> bool:
        """Whether it is down only because its check timed out after connecting, or has only just passed again."""
        return self.state == "DOWN" and self.check.endswith(("L7TOUT", "L7OK"))

    @property
    def endpoint(self) -> tuple[str, int]:
        host, _, port = self.address.rpartition(":")
        return host, int(port)


class Runtime:
    """A client for the stats socket. Each call opens a new connection, because HAProxy closes it after one response.

    Every method raises ``AgentError`` if HAProxy is not running, times out, or rejects the command.
    """

    def __init__(self, path: Path = HAPROXY_SOCKET) -> None:
        self.path = path

    def ask(self, command: str) -> str:
        response = bytearray()
        try:
            with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
                connection.settimeout(RESPONSE_TIMEOUT_SECONDS)
                connection.connect(str(self.path))
                connection.sendall(f"{command}\n".encode())
                # Otherwise the master would wait for another command.
                connection.shutdown(socket.SHUT_WR)
                while chunk := connection.recv(65536):
                    response += chunk
        except OSError as error:
            raise AgentError(f"HAProxy is not responding on {self.path}: {error}") from error
        return response.decode(errors="replace")

    def tell(self, command: str) -> None:
        """Send a command that prints nothing on success."""
        raise_if_rejected(command, self.ask(command))

    def stat(self, backend: str = "-1") -> list[Server]:
        return parse_stat(self.ask(stat_command(backend)))

    def servers(self, backend: str) -> list[Server]:
        return real_servers(self.stat(backend), backend)

    def writer(self, servers: Iterable[Server]) -> str | None:
        """Return the database writer in the stick table. ``servers`` gives the names of the server ids."""
        return parse_entry(self.ask(f"show table {STICKY_BACKEND}"), real_servers(servers, STICKY_BACKEND))


class OldWorker(Runtime):
    """A worker that a reload replaced and that still serves its clients. Commands reach it through the master."""

    def __init__(self, process: int, master: Path) -> None:
        super().__init__(master)
        self._process = process

    def ask(self, command: str) -> str:
        """Send a command, and return its output, which is empty if the worker has exited."""
        response = super().ask(f"@!{self._process} {command}")
        return "" if response.startswith("Can't find the target PID") else response


def list_old_workers(master: Path = gateway.HAPROXY_MASTER_SOCKET.default) -> list[OldWorker]:
    """Return the old workers that are still running. They live for at most ``haproxy_reload_grace_seconds``."""
    listing = Runtime(master).ask("show proc").partition("# old workers\n")[2].partition("#")[0]
    return [OldWorker(int(line.split()[0]), master) for line in listing.splitlines() if line.strip()]


def raise_if_rejected(command: str, response: str) -> None:
    if response.strip():
        raise AgentError(f"HAProxy rejected `{command}`: {response.strip().splitlines()[0]}")


def stat_command(backend: str = "-1") -> str:
    """Return the ``show stat`` command for a backend's servers. ``-1`` selects all backends."""
    return f"show stat {backend} 4 -1"


def parse_stat(response: str) -> list[Server]:
    """Parse ``show stat`` for servers, in configuration order."""
    try:
        return [
            Server(
                backend=row["pxname"],
                name=row["svname"],
                number=int(row["sid"]),
                status=row["status"],
                backup=row["bck"] == "1",
                weight=int(row["weight"] or 0),
                sessions=int(row["scur"] or 0),
                address=row["addr"],
                check=row["check_status"] or "",
                unchanged_seconds=int(row["lastchg"] or 0),
            )
            for row in stat_rows(response)
        ]
    except (KeyError, TypeError, ValueError) as error:
        raise AgentError(f"cannot parse HAProxy's statistics: {error!r}") from error


def real_servers(servers: Iterable[Server], backend: str) -> list[Server]:
    return [item for item in servers if item.backend == backend and item.name != HOLD_SERVER]


def parse_entry(response: str, servers: Sequence[Server]) -> str | None:
    return sticky_server(response, {item.number: item.name for item in servers})


def entry_commands(server: Server) -> tuple[str, str]:
    """Return the commands that point the stick table at a server.

    The table is cleared first, because the old entry's name would override the id, and a name cannot be set.
    """
    table = f"table {STICKY_BACKEND}"
    return f"clear {table}", f"set {table} key 1 data.server_id {server.number}"


def choose(servers: Sequence[Server], entry: str | None = None) -> Server | None:
    """Return the server that HAProxy would use now, or None. Every node makes the same choice.

    Args:
        servers: The real servers of one backend, in configuration order.
        entry: The server in the stick table, if any. HAProxy uses it while it is up, even if it is drained.
    """
    up = [item for item in servers if item.up]
    sticky = next((item for item in up if item.name == entry), None)
    if sticky:
        return sticky
    undrained = [item for item in up if item.weight > 0]
    return next((item for item in undrained if not item.backup), None) or next(iter(undrained), None)
