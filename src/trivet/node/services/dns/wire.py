# SPDX-License-Identifier: GPL-3.0-or-later
"""Questions to a watcher and to gdnsd.

A watcher signs its report together with a random line of whoever asks. So nobody can pass for one, not even the
application on a node, who could get a certificate that way.
"""

from __future__ import annotations

import hmac
import json
import os
import socket
import struct
from dataclasses import asdict

from trivet.node.health.decode import decode
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, tcp_connection
from trivet.node.services.dns.facts import DnsFacts
from trivet.node.specs.dns import PORT, WATCHER_PORT

QUESTION_BYTES = 33
LARGEST_REPORT = 256 * 1024
_HEADER = struct.Struct("!2sHHHHH")
"""Of a message of the DNS: id, flags, and the numbers of questions, answers, authorities and additions."""


def signed(report: DnsFacts, question: bytes, secret: str) -> bytes:
    """A report as it is sent."""
    body = json.dumps(asdict(report)).encode()
    return _signature(question, body, secret) + b" " + body


def _signature(question: bytes, body: bytes, secret: str) -> bytes:
    return hmac.new(secret.encode(), question + body, "sha256").hexdigest().encode()


def ask_watcher(address: str, secret: str, deadline: Deadline, port: int = WATCHER_PORT.default) -> DnsFacts:
    """The report of a node.

    Raises:
        NoAnswer: none came, or not by a watcher of this environment.
    """
    question, received = f"{os.urandom(QUESTION_BYTES // 2).hex()}\n".encode(), b""
    try:
        with tcp_connection(address, port, deadline) as connection:
            connection.sendall(question)
            while len(received) < LARGEST_REPORT and (chunk := connection.recv(65536)):
                received += chunk
                connection.settimeout(deadline.call())
    except OSError as problem:
        raise NoAnswer(f"{address}:{port}: {problem}") from problem
    signature, _, body = received.partition(b" ")
    if not hmac.compare_digest(signature, _signature(question, body, secret)):
        raise NoAnswer(f"{address}:{port} does not sign with this node's dns_secret")
    report: DnsFacts = decode(DnsFacts, json.loads(body))
    return report


def ask_server(address: str, name: str, deadline: Deadline) -> None:
    """Ask a name server for the addresses of a name.

    Raises:
        NoAnswer: it has none, or does not say.
    """
    labels = b"".join(bytes([len(label)]) + label for label in [*name.encode().split(b"."), b""])
    where = f"{address}:{PORT.default}"
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
            connection.settimeout(min(1.0, deadline.call()))
            connection.connect((address, PORT.default))
            connection.send(_HEADER.pack(os.urandom(2), 0, 1, 0, 0, 0) + labels + struct.pack("!HH", 1, 1))
            _, flags, _, answers, _, _ = _HEADER.unpack_from(connection.recv(4096))
    except ConnectionRefusedError as problem:
        raise NotRunning(f"nobody listens on {where}") from problem
    except (OSError, struct.error) as problem:
        raise NoAnswer(f"{where}: {problem}") from problem
    if not answers:
        raise NoAnswer(f"{where} has no address for {name} (response code {flags & 0xF})")
