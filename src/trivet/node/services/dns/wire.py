# SPDX-License-Identifier: GPL-3.0-or-later
"""Network queries to a watcher and to gdnsd.

A watcher signs its report together with the requester's nonce. This prevents impersonation, even by the application on
a node, which could otherwise obtain a certificate.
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

NONCE_BYTES = 33
MAX_REPORT_BYTES = 256 * 1024
_HEADER = struct.Struct("!2sHHHHH")
"""DNS message header: ID, flags, and the counts of question, answer, authority and additional records."""


def sign_report(report: DnsFacts, nonce: bytes, secret: str) -> bytes:
    body = json.dumps(asdict(report)).encode()
    return _signature(nonce, body, secret) + b" " + body


def _signature(nonce: bytes, body: bytes, secret: str) -> bytes:
    return hmac.new(secret.encode(), nonce + body, "sha256").hexdigest().encode()


def query_watcher(address: str, secret: str, deadline: Deadline, port: int = WATCHER_PORT.default) -> DnsFacts:
    """Fetch a watcher's report. Raise NoAnswer if there is no response or its signature is invalid."""
    nonce, received = f"{os.urandom(NONCE_BYTES // 2).hex()}\n".encode(), b""
    try:
        with tcp_connection(address, port, deadline) as connection:
            connection.sendall(nonce)
            while len(received) < MAX_REPORT_BYTES and (chunk := connection.recv(65536)):
                received += chunk
                connection.settimeout(deadline.call())
    except OSError as error:
        raise NoAnswer(f"{address}:{port}: {error}") from error
    signature, _, body = received.partition(b" ")
    if not hmac.compare_digest(signature, _signature(nonce, body, secret)):
        raise NoAnswer(f"{address}:{port} sent a report that is not signed with this node's dns_secret")
    report: DnsFacts = decode(DnsFacts, json.loads(body))
    return report


def query_name_server(address: str, name: str, deadline: Deadline) -> None:
    """Query a name server for a name's A records. Raise NoAnswer if it returns none."""
    labels = b"".join(bytes([len(label)]) + label for label in [*name.encode().split(b"."), b""])
    endpoint = f"{address}:{PORT.default}"
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
            connection.settimeout(min(1.0, deadline.call()))
            connection.connect((address, PORT.default))
            connection.send(_HEADER.pack(os.urandom(2), 0, 1, 0, 0, 0) + labels + struct.pack("!HH", 1, 1))
            _, flags, _, answers, _, _ = _HEADER.unpack_from(connection.recv(4096))
    except ConnectionRefusedError as error:
        raise NotRunning(f"nothing is listening on {endpoint}") from error
    except (OSError, struct.error) as error:
        raise NoAnswer(f"{endpoint}: {error}") from error
    if not answers:
        raise NoAnswer(f"{endpoint} has no address for {name} (response code {flags & 0xF})")
