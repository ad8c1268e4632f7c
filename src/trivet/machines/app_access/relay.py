# SPDX-License-Identifier: GPL-3.0-or-later
"""Relay a connection through a command's standard streams. Unlike ``ssh -L``, this works with restricted keys."""

from __future__ import annotations

import os
import socket
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from io import BufferedIOBase
from typing import IO, cast

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.failure import remote_failure
from trivet.machines.app_access.read_only import Send, forward_all
from trivet.machines.remote import NodeCommand, node_command
from trivet.model import Node

HOST = "127.0.0.1"
POLL_SECONDS = 0.1
MAX_CONNECTIONS = 16
"""For each port. Every connection has its own SSH session."""
CONNECT = """
import os, socket, sys, threading
if os.getuid() == 0:
    os.setgroups([])
    os.setgid(65534)
    os.setuid(65534)
try:
    server = socket.create_connection((sys.argv[1].encode(), int(sys.argv[2])), 10)
except OSError as error:
    sys.exit(f"cannot connect to {sys.argv[1]}:{sys.argv[2]}: {error}")
server.settimeout(None)
server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
def send():
    try:
        while block := os.read(0, 65536):
            server.sendall(block)
        server.shutdown(socket.SHUT_WR)
    except OSError:
        pass
threading.Thread(target=send, daemon=True).start()
while block := server.recv(65536):
    sys.stdout.buffer.write(block)
    sys.stdout.buffer.flush()
"""
"""Runs on a node as the user nobody, and connects its standard streams to a TCP port."""


@dataclass(frozen=True, slots=True)
class Route:
    """How a connection reaches a service.

    Attributes:
        command: Its standard streams are the connection.
        forward: Reads the client's requests, and either sends them to the service or responds itself.
        login: A Redis command that is sent first. The client does not see its response.
    """

    command: NodeCommand
    forward: Callable[[BufferedIOBase, Send, Send], None] = forward_all
    login: bytes = b""


def connect_command(node: Node, host: str, port: int) -> NodeCommand:
    return node_command(node, ["/usr/bin/python3", "-I", "-c", CONNECT, host, str(port)], terminal=False).read


def sender(stream: IO[bytes]) -> Send:
    def send(block: bytes) -> None:
        stream.write(block)
        stream.flush()

    return send


def relay(
    route: Route,
    client: BufferedIOBase,
    respond: Send,
    on_start: Callable[[subprocess.Popen[bytes]], None] = lambda _process: None,
) -> None:
    """Relay one connection until the service closes it or the client is gone. Raise RemoteError if the route fails."""
    code = 0
    with tempfile.TemporaryFile() as errors:
        # After the command has exited, closing its input may fail.
        with (
            suppress(BrokenPipeError),
            route.command.running(stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors) as process,
        ):
            on_start(process)
            try:
                _exchange(route, process, client, respond)
                code = process.wait()
            except ConnectionError:
                pass
            finally:
                process.terminate()
        if code != 0:
            raise remote_failure("the connection failed", errors, code)


def _exchange(route: Route, process: subprocess.Popen[bytes], client: BufferedIOBase, respond: Send) -> None:
    requests, responses = process.stdin, cast(BufferedIOBase, process.stdout)
    assert requests is not None
    send = sender(requests)
    if route.login:
        with suppress(BrokenPipeError):
            send(route.login)
        if (response := responses.readline()) and not response.startswith(b"+OK"):
            raise RemoteError(f"the login failed: {response.decode(errors='replace').strip()}")

    def forward_requests() -> None:
        with suppress(OSError, ValueError), requests:
            route.forward(client, send, respond)

    threading.Thread(target=forward_requests, daemon=True).start()
    forward_all(responses, respond)


class LocalPort:
    """Listens on the first free one of some local ports, and relays each connection in a thread until it is closed."""

    def __init__(self, route: Route, ports: Iterable[int], log: Callable[[str], None]) -> None:
        self._route, self._log = route, log
        self._connections: dict[socket.socket, list[subprocess.Popen[bytes]]] = {}
        self._threads: list[threading.Thread] = []
        self._is_closed = False
        self._server = _listen(ports)
        self.number: int = self._server.getsockname()[1]
        self._acceptor = threading.Thread(target=self._accept, daemon=True)
        self._acceptor.start()

    def close(self) -> None:
        """Stop listening, and end all connections and their commands."""
        self._is_closed = True
        self._acceptor.join()
        self._server.close()
        for connection, processes in list(self._connections.items()):
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
            for process in processes:
                process.terminate()
        for thread in self._threads:
            thread.join()

    def _accept(self) -> None:
        self._server.settimeout(POLL_SECONDS)
        while not self._is_closed:
            try:
                connection, _address = self._server.accept()
            except (TimeoutError, ConnectionError):
                continue
            if len(self._connections) >= MAX_CONNECTIONS:
                connection.close()
                self._log(f"refused a connection: {MAX_CONNECTIONS} are already open")
                continue
            self._connections[connection] = []
            thread = threading.Thread(target=self._relay, args=(connection,), daemon=True)
            self._threads = [*filter(threading.Thread.is_alive, self._threads), thread]
            thread.start()

    def _relay(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as client:
            try:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                relay(self._route, client, connection.sendall, self._connections[connection].append)
            except (RemoteError, OSError) as error:
                if not self._is_closed:
                    self._log(str(error))
            finally:
                del self._connections[connection]
                # This also ends the thread that reads the client.
                with suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)


def _listen(ports: Iterable[int]) -> socket.socket:
    problem = ""
    for port in ports:
        try:
            return socket.create_server((HOST, port))
        except OSError as error:
            problem = f"cannot listen on {HOST}:{port}: {os.strerror(error.errno or 0)}"
    raise InputError(problem, "choose another --port")
