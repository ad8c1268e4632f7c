# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands and network requests for collectors, each with a timeout."""

from __future__ import annotations

import contextlib
import os
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.node.health.http import MAX_RESPONSE_BYTES, Response, exchange

CALL_SECONDS = 3.0
"""The timeout of a single call."""
EXTENDED_SECONDS = 15.0
"""The deadline of a health check that an overloaded node must be able to pass."""

_killed: set[subprocess.Popen[str]] = set()
"""Commands that were killed after a timeout. Each counts against the unit's ``TasksMax`` until it is reaped."""


class NoAnswer(RuntimeError):
    """A query failed or timed out, so the service's state is unknown."""


class NotRunning(NoAnswer):
    """The service refused the connection, so it is known to be down."""


class QueryTimeout(NoAnswer):
    """A query timed out. The service may only be busy."""


class Deadline:
    """The deadline of a collection. Each call gets the remaining time, up to :data:`CALL_SECONDS`."""

    def __init__(self, seconds: float) -> None:
        self._end = time.monotonic() + seconds
        self._units: dict[str, str] | None = None
        self._units_lock = threading.Lock()

    def left(self) -> float:
        return max(0.0, self._end - time.monotonic())

    def call(self) -> float:
        """Return the timeout for the next call in seconds. Raise ``QueryTimeout`` if no time is left."""
        seconds = self._next_call_seconds()
        if seconds <= 0.01:
            raise QueryTimeout("no time left for the query")
        return seconds

    def units(self) -> dict[str, str]:
        """Return the states of all loaded systemd units, cached per collection. Raise ``NoAnswer`` on failure."""
        with self._units_lock:
            if self._units is None:
                self._units = _loaded_units(self)
            return self._units

    def _next_call_seconds(self) -> float:
        return min(CALL_SECONDS, self.left())


class OperationDeadline(Deadline):
    """The deadline of an operation that may be slow, such as a backup's query. One call may use all remaining time."""

    def _next_call_seconds(self) -> float:
        return self.left()


@dataclass(frozen=True)
class Output:
    code: int
    stdout: str
    stderr: str

    @property
    def complaint(self) -> str:
        """The first line of the error output, or else of the standard output."""
        lines = [line.strip() for line in (self.stderr + "\n" + self.stdout).splitlines() if line.strip()]
        return lines[0] if lines else describe_exit(self.code)


def describe_exit(code: int) -> str:
    """Describe the exit of a program that failed without output.

    Args:
        code: The exit code. For a signal it is negative, or above 128 if a shell reported it.
    """
    number = -code if code < 0 else code - 128
    if number == signal.SIGKILL:
        return f"killed, possibly because the machine ran out of memory (exit code {code})"
    if 0 < number < 32:
        return f"terminated by {signal.Signals(number).name} (exit code {code})"
    return f"failed without output (exit code {code})"


def run(arguments: Sequence[str], deadline: Deadline) -> Output:
    """Run a command without a shell, in the C locale. On timeout, kill its process group.

    Raises:
        NoAnswer: The command could not be started, or timed out.
    """
    _reap_killed()
    seconds = deadline.call()
    environment = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"}
    try:
        process = subprocess.Popen(
            arguments,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            errors="replace",
            env=environment,
            start_new_session=True,
        )
    except OSError as error:
        raise NoAnswer(f"{arguments[0]}: {error.strerror}") from error
    try:
        stdout, stderr = process.communicate(timeout=seconds)
    except subprocess.TimeoutExpired as error:
        _kill(process)
        raise NoAnswer(f"{arguments[0]} did not end in {seconds:.1f} s") from error
    return Output(process.returncode, stdout, stderr)


def _kill(process: subprocess.Popen[str]) -> None:
    """Kill a command without waiting for it: a process that is stuck in the kernel would block the collection."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    for pipe in filter(None, (process.stdout, process.stderr)):
        pipe.close()
    _killed.add(process)


def _reap_killed() -> None:
    # Iterate over a copy, because other threads change the set.
    for process in _killed.copy():
        if process.poll() is not None:
            _killed.discard(process)


def _loaded_units(deadline: Deadline) -> dict[str, str]:
    command = ["systemctl", "list-units", "--all", "--full", "--plain", "--no-legend", "--no-pager"]
    output = run(command, deadline)
    # Columns: unit, load state, active state, sub-state, description.
    rows = [line.split(maxsplit=4) for line in output.stdout.splitlines()]
    if output.code != 0 or not rows:
        raise NoAnswer(f"systemctl: {output.complaint}")
    return {row[0]: _state(load=row[1], active=row[2]) for row in rows if len(row) > 2}


def _state(load: str, active: str) -> str:
    """Distinguish a masked unit from one that is merely stopped."""
    return "masked" if load == "masked" and active in ("inactive", "failed") else active


def unit_state(unit: str, deadline: Deadline) -> str:
    """Return a unit's state: active, reloading, activating, deactivating, failed, inactive or masked.

    As in systemd, a unit that is not installed is inactive. Raise ``NoAnswer`` if systemd does not respond.
    """
    return deadline.units().get(unit, "inactive")


def tcp_connection(address: str, port: int, deadline: Deadline) -> socket.socket:
    """Open a TCP connection. Each of its operations gets the deadline's current call timeout.

    Raises:
        NotRunning: The connection was refused.
        NoAnswer: It failed or timed out.
    """
    try:
        return socket.create_connection((address, port), timeout=deadline.call())
    except ConnectionRefusedError as error:
        raise NotRunning(f"{address}:{port} refuses connections") from error
    except OSError as error:
        raise NoAnswer(f"{address}:{port}: {error}") from error


def unix_request(path: Path, request: str, deadline: Deadline) -> str:
    """Send a request to a unix socket, and read until the server closes it.

    Raises:
        NotRunning: No process listens on the socket.
        NoAnswer: The response was not complete in time.
    """
    response = bytearray()
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
            connection.settimeout(deadline.call())
            connection.connect(str(path))
            connection.sendall(request.encode())
            while chunk := connection.recv(65536):
                response += chunk
                if len(response) > MAX_RESPONSE_BYTES:
                    raise NoAnswer(f"{path}: the response is too large")
                connection.settimeout(deadline.call())
    except (ConnectionRefusedError, FileNotFoundError) as error:
        raise NotRunning(f"nothing is listening on {path}") from error
    except OSError as error:
        raise NoAnswer(f"{path}: {error}") from error
    return response.decode(errors="replace")


def http_get(
    address: str,
    port: int,
    path: str,
    deadline: Deadline,
    *,
    headers: Mapping[str, str] | None = None,
    tls_name: str | None = None,
) -> Response:
    """Send a GET request, over TLS if ``tls_name`` is given.

    The certificate is not verified: the node queries itself, only to see whether it serves requests.

    Raises:
        NotRunning: The connection was refused.
        QueryTimeout: The response was not complete in time.
        NoAnswer: The connection broke, or the response is invalid.
    """
    transport = tcp_connection(address, port, deadline)
    try:
        if tls_name is not None:
            transport = _unverified_tls(transport, tls_name)
        transport.settimeout(deadline.call())
        request_headers = {"Host": f"{address}:{port}", "Connection": "close", **(headers or {})}
        return exchange(transport, "GET", path, request_headers, timeout=deadline.call)
    except (OSError, ValueError) as error:
        error_class = QueryTimeout if isinstance(error, TimeoutError) else NoAnswer
        raise error_class(f"{address}:{port}{path}: {error or type(error).__name__}") from error
    finally:
        transport.close()


def _unverified_tls(transport: socket.socket, name: str) -> socket.socket:
    # Imported lazily: the library is large, and few requests use TLS.
    import ssl

    # The default context would load every CA certificate.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context.wrap_socket(transport, server_hostname=name)
