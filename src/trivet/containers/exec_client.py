# SPDX-License-Identifier: GPL-3.0-or-later
"""A replacement for ``incus exec`` that delivers all of a command's output, or fails.

The Incus server pings each connection at the start and every 10 s, and closes it when it has sent the output. If the
``incus`` client reads a ping after that, its reply fails. It then discards the remaining output and still exits with 0.
A slow reader or a busy machine is enough. This client does not reply to pings, and requires the end-of-stream message.

Usage: ``[--project=NAME] [--user=UID] [--group=GID] [--cwd=DIRECTORY] INSTANCE [-t | -T] -- COMMAND...``

It uses only the standard library, because it is also sent to grid machines as text. Like ``incus``, it reads
``INCUS_REMOTE`` and the client configuration.
"""

from __future__ import annotations

import errno
import json
import os
import re
import select
import signal
import socket
import sys
import threading
from contextlib import suppress
from io import BufferedReader
from pathlib import Path
from typing import Any, NoReturn
from urllib.parse import quote, urlsplit

TEXT, BINARY, CLOSE = 1, 2, 8
"""WebSocket opcodes. Incus sends data as binary messages, and ends a stream with a text message."""
UPGRADE = (
    "Connection: Upgrade\r\nUpgrade: websocket\r\n"
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
)
BLOCK_BYTES = 65536
CONNECT_SECONDS = 10
FORWARDED_SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM)
EXIT_CODES = {"Command not executable": 126, "Command not found": 127}


class ExecError(Exception):
    """The command could not be run, or its output is incomplete."""


class Server:
    """The Incus server that ``incus`` would use, and its current project."""

    def __init__(self) -> None:
        self._directory = Path(os.environ.get("INCUS_CONF") or Path.home() / ".config/incus")
        file = self._directory / "config.yml"
        text = file.read_text(encoding="utf-8") if file.exists() else ""
        self._name = os.environ.get("INCUS_REMOTE") or _settings(text).get("default-remote", "local")
        section = re.search(rf'(?m)^( +)"?{re.escape(self._name)}"?:\n((?:\1 .*\n)+)', text)
        if section is None and self._name != "local":
            raise ExecError(f"the remote {self._name} is not in {file}")
        remote = _settings(section[2] if section else "")
        self._url = urlsplit(remote.get("addr", "unix://"))
        self.project = os.environ.get("INCUS_PROJECT") or remote.get("project", "default")

    def request(self, line: str, headers: str = "", body: bytes = b"") -> socket.socket:
        """Send an HTTP request on a new connection."""
        connection = self._connect_locally() if self._url.scheme == "unix" else self._connect_with_tls()
        connection.sendall(f"{line}\r\nHost: incus\r\nContent-Length: {len(body)}\r\n{headers}\r\n".encode() + body)
        return connection

    def _connect_locally(self) -> socket.socket:
        default = "/run/incus" if Path("/run/incus/unix.socket").exists() else "/var/lib/incus"
        path = os.environ.get("INCUS_SOCKET") or f"{os.environ.get('INCUS_DIR') or default}/unix.socket"
        connection = socket.socket(socket.AF_UNIX)
        connection.connect(self._url.path or path)
        return connection

    def _connect_with_tls(self) -> socket.socket:
        import ssl

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        # The only trusted certificate is the server's own, which does not name its address.
        context.check_hostname = False
        context.load_verify_locations(self._directory / "servercerts" / f"{self._name}.crt")
        context.load_cert_chain(self._directory / "client.crt", self._directory / "client.key")
        plain = socket.create_connection((self._url.hostname, self._url.port or 443), CONNECT_SECONDS)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Without probes, a lost server would never be noticed.
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
            plain.setsockopt(socket.IPPROTO_TCP, option, CONNECT_SECONDS)
        connection = context.wrap_socket(plain)
        connection.settimeout(None)
        return connection


class Stream:
    """One WebSocket of a command: standard input, output, error, or control."""

    def __init__(self, server: Server, operation: str, secret: str) -> None:
        self._connection = server.request(f"GET {operation}/websocket?secret={secret} HTTP/1.1", UPGRADE)
        self._reader = self._connection.makefile("rb")
        if " 101 " not in (status := _read_head(self._reader)):
            raise ExecError(f"cannot attach to the command: {status}")
        self.is_complete = False

    def send(self, opcode: int, data: bytes) -> None:
        if len(data) < 126:
            length = bytes([0x80 | len(data)])
        else:
            length = b"\xfe" + len(data).to_bytes(2) if len(data) < 2**16 else b"\xff" + len(data).to_bytes(8)
        # A mask of zeros leaves the data unchanged. Masks protect proxies, and there is none.
        self._connection.sendall(bytes([0x80 | opcode]) + length + bytes(4) + data)

    def copy_from(self, descriptor: int) -> None:
        """Send a file's contents. If it cannot be read, exit, so that the command does not accept partial input."""
        while True:
            try:
                select.select([descriptor], [], [])
                block = os.read(descriptor, BLOCK_BYTES)
            except OSError as error:
                # `nohup` leaves a descriptor that is not open for reading.
                if error.errno != errno.EBADF:
                    _exit_with(f"cannot read the input: {error}")
                block = b""
            try:
                self.send(BINARY if block else TEXT, block)
            except OSError:
                # The command has exited.
                return
            if not block:
                return

    def copy_to(self, descriptor: int) -> None:
        """Write the stream to a file, and set :attr:`is_complete` if its end has arrived."""
        with suppress(EOFError):
            while (frame := self._read_frame())[0] not in (TEXT, CLOSE):
                if frame[0] <= BINARY:
                    _write(descriptor, frame[1])
            self.is_complete = frame[0] == TEXT

    def _read_frame(self) -> tuple[int, bytes]:
        first, length = self._read(2)
        if length >= 126:
            length = int.from_bytes(self._read(2 if length == 126 else 8))
        return first & 0x0F, self._read(length)

    def _read(self, count: int) -> bytes:
        with suppress(OSError):
            if len(data := self._reader.read(count)) == count:
                return data
        raise EOFError


def _settings(text: str) -> dict[str, str]:
    return dict(re.findall(r'(?m)^ *([\w-]+): "?([^"\n]+)"?$', text))


def _read_head(reader: BufferedReader) -> str:
    """Return the status line of an HTTP response, and skip its headers."""
    status = reader.readline().decode().strip()
    while reader.readline().strip():
        pass
    return status


def _read_operation(connection: socket.socket) -> Any:
    """Return the operation in the response to an HTTP/1.0 request."""
    with connection, connection.makefile("rb") as reader:
        _read_head(reader)
        body = reader.read()
    if not body:
        raise ExecError("the connection to Incus was lost")
    response = json.loads(body)
    if error := response.get("error") or response["metadata"]["err"]:
        raise ExecError(error)
    return response["metadata"]


def _write(descriptor: int, data: bytes) -> None:
    """Write all data. Exit if that fails; Incus then kills the command."""
    while data:
        try:
            data = data[os.write(descriptor, data) :]
        except BlockingIOError:
            select.select([], [descriptor], [])
        except BrokenPipeError:
            os._exit(128 + signal.SIGPIPE)
        except OSError as error:
            _exit_with(f"cannot write the output: {error}")


def _exit_with(error: str) -> NoReturn:
    with suppress(OSError):
        os.write(2, f"Error: {error}\n".encode())
    os._exit(EXIT_CODES.get(error, 1))


def execute(instance: str, command: list[str], options: dict[str, str]) -> int:
    """Run a command with this process's standard streams and signals, and return its exit code."""
    server = Server()
    body = {
        "command": command,
        "wait-for-websocket": True,
        "environment": {"TERM": os.environ["TERM"]} if "TERM" in os.environ else {},
        "user": int(options.get("--user", 0)),
        "group": int(options.get("--group", 0)),
        "cwd": options.get("--cwd", ""),
    }
    path = f"/1.0/instances/{quote(instance, safe='')}/exec?project={quote(options.get('--project', server.project))}"
    created = _read_operation(server.request(f"POST {path} HTTP/1.0", body=json.dumps(body).encode()))
    operation, secrets = f"/1.0/operations/{created['id']}", created["metadata"]["fds"]
    # Ask now, because Incus keeps a result for only 5 s.
    result = server.request(f"GET {operation}/wait HTTP/1.0")
    # The command starts when the last of these is connected.
    control, stdin, stdout, stderr = (Stream(server, operation, secrets[name]) for name in ("control", "0", "1", "2"))

    def forward(number: int, _frame: object) -> None:
        try:
            control.send(TEXT, json.dumps({"command": "signal", "signal": number}).encode())
        except OSError:
            # The command has exited, and only its output remains.
            os._exit(128 + number)

    for number in FORWARDED_SIGNALS:
        signal.signal(number, forward)
    errors = threading.Thread(target=stderr.copy_to, args=(2,), daemon=True)
    # The threads inherit the mask, so that a signal always interrupts the main thread.
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, FORWARDED_SIGNALS)
    errors.start()
    threading.Thread(target=stdin.copy_from, args=(0,), daemon=True).start()
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    stdout.copy_to(1)
    errors.join()
    code = int(_read_operation(result)["metadata"]["return"])
    if not (stdout.is_complete and stderr.is_complete):
        raise ExecError("the output is incomplete, because the connection to Incus was lost")
    return code


def main(arguments: list[str]) -> int:
    separator = arguments.index("--")
    words, command = arguments[:separator], arguments[separator + 1 :]
    options = dict(word.split("=", 1) for word in words if word.startswith("--"))
    (instance,) = (word for word in words if not word.startswith("-"))
    try:
        if "-t" in words:
            os.execvp("incus", ["incus", "exec", *arguments])
        return execute(instance, command, options)
    except ExecError as error:
        _exit_with(str(error))
    except OSError as error:
        _exit_with(f"cannot reach Incus: {error}")


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    # Otherwise a socket would take the number of a closed standard stream.
    while os.open(os.devnull, os.O_RDWR) < 2:
        pass
    os._exit(main(sys.argv[1:]))
