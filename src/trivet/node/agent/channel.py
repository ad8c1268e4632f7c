# SPDX-License-Identifier: GPL-3.0-or-later
"""The channel between the agents of an environment: one request and one response, both signed with a shared secret.

The server sends a nonce, which the request echoes along with the client's own nonce. The response echoes the client's.
This prevents replays without relying on clocks, which may be minutes off. Messages are signed (HMAC-SHA-256,
RFC 2104) but not encrypted, like the services' own traffic without the mesh.
"""

from __future__ import annotations

import contextlib
import hashlib
import hmac
import json
import logging
import secrets
import socket
import threading
import time
from collections.abc import Callable, Mapping
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.health.config import Member, NodeConfig
from trivet.node.specs import host

PORT = host.AGENT_CHANNEL_PORT.default
CONNECT_SECONDS = 1.0
RESPONSE_TIMEOUT_SECONDS = 8.0
"""Long enough for a request that triggers a fact collection."""
MAX_MESSAGE_BYTES = 1024 * 1024
MAX_CONNECTIONS = 8
MIN_SECRET_LENGTH = 16
ACCEPT_RETRY_SECONDS = 0.5

RequestHandler = Callable[[str, str, Mapping[str, Any]], Any]
"""Called with the sender's name, the request name and its arguments. Raises ``AgentError`` to reject the request."""

log = logging.getLogger(__name__)


class UntrustedMessage(RuntimeError):
    """A message failed authentication, or does not match the request."""


class Channel:
    """This node's end of the channel."""

    def __init__(self, config: NodeConfig, secret: str, port: int = PORT) -> None:
        if len(secret) < MIN_SECRET_LENGTH:
            raise ValueError(f"the agent channel secret must have at least {MIN_SECRET_LENGTH} characters")
        self._config = config
        self._secret = secret.encode()
        self._port = port

    def ask(self, member: Member, question: str, **arguments: Any) -> Any:
        """Send a request to another member's agent, and return its response.

        Raises:
            AgentError: The agent timed out or rejected the request.
            UntrustedMessage: The response failed authentication.
        """
        try:
            # Bind to the node address, by which the peer identifies this node. It may also have gateway addresses.
            remote, local = (member.address, self._port), (self._config.address, 0)
            with socket.create_connection(remote, CONNECT_SECONDS, local) as connection:
                connection.settimeout(RESPONSE_TIMEOUT_SECONDS)
                stream = connection.makefile("rb")
                greeting = json.loads(_read_line(stream))
                nonce = secrets.token_hex(16)
                request = {"from": self._config.name, "to": member.name, "ask": question, "with": arguments}
                self._send(connection, {**request, "nonce": nonce, "challenge": str(greeting["challenge"])})
                response = self._verify(_read_line(stream))
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise AgentError(f"the agent of {member.name} is not responding: {error}") from error
        if (response.get("from"), response.get("to"), response.get("nonce")) != (member.name, self._config.name, nonce):
            raise UntrustedMessage(f"{member.address} sent a response that does not match the request")
        if "error" in response:
            raise AgentError(f"{member.name}: {response['error']}")
        return response.get("answer")

    def serve(self, listener: socket.socket, handler: RequestHandler) -> None:
        """Serve requests until the listener is closed. Connections above the limit are dropped."""
        slots = threading.BoundedSemaphore(MAX_CONNECTIONS)
        while True:
            try:
                connection, (address, _port) = listener.accept()
            except OSError:
                if listener.fileno() < 0 or not listener.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
                    return
                time.sleep(ACCEPT_RETRY_SECONDS)  # Temporarily out of file descriptors.
                continue
            if not slots.acquire(blocking=False):
                connection.close()
                continue
            arguments = (connection, address, handler, slots)
            threading.Thread(target=self._serve_one, args=arguments, daemon=True).start()

    def _serve_one(
        self, connection: socket.socket, address: str, handler: RequestHandler, slots: threading.BoundedSemaphore
    ) -> None:
        try:
            with connection:
                self._respond(connection, address, handler)
        except UntrustedMessage as error:
            # Send no response, so that a client without the secret learns nothing.
            log.warning("%s: %s", address, error)
        except (OSError, ValueError, KeyError, TypeError) as error:
            log.info("%s: %s", address, error)
        finally:
            slots.release()

    def _respond(self, connection: socket.socket, address: str, handler: RequestHandler) -> None:
        connection.settimeout(RESPONSE_TIMEOUT_SECONDS)
        challenge = secrets.token_hex(16)
        connection.sendall(json.dumps({"challenge": challenge}).encode() + b"\n")
        request = self._verify(_read_line(connection.makefile("rb")))
        sender = self._authenticate(request, address, challenge)
        response: dict[str, Any] = {"from": self._config.name, "to": sender, "nonce": request["nonce"]}
        try:
            response["answer"] = handler(sender, str(request["ask"]), dict(request["with"]))
        except RuntimeError as error:
            response["error"] = str(error)
        self._send(connection, response)

    def _authenticate(self, request: Mapping[str, Any], address: str, challenge: str) -> str:
        """Return the sender's name. Raise ``UntrustedMessage`` for a wrong source or recipient, or a replay."""
        name = str(request.get("from"))
        addresses = {member.name: member.address for member in self._config.members}
        if addresses.get(name) != address:
            raise UntrustedMessage(f"a request from {name} did not come from that node's address")
        if request.get("to") != self._config.name:
            raise UntrustedMessage(f"a request from {name} is addressed to {request.get('to')}")
        if not hmac.compare_digest(str(request.get("challenge")), challenge):
            raise UntrustedMessage(f"a request from {name} has an outdated challenge")
        return name

    def _send(self, connection: socket.socket, message: Mapping[str, Any]) -> None:
        body = json.dumps(message, default=str).encode()
        connection.sendall(self._sign(body) + b" " + body + b"\n")

    def _verify(self, line: bytes) -> dict[str, Any]:
        """Verify a message's signature, and return its content.

        Raises:
            UntrustedMessage: The signature is wrong.
            ValueError: The content is not a JSON object.
        """
        signature, _, body = line.rstrip(b"\n").partition(b" ")
        if not hmac.compare_digest(signature, self._sign(body)):
            raise UntrustedMessage("the message is not signed with this environment's secret")
        message = json.loads(body)
        if not isinstance(message, dict):
            raise ValueError("the message is not a JSON object")
        return message

    def _sign(self, body: bytes) -> bytes:
        return hmac.new(self._secret, body, hashlib.sha256).hexdigest().encode()


def _read_line(stream: Any) -> bytes:
    """Read one line. Raise ``ValueError`` if it is incomplete."""
    line: bytes = stream.readline(MAX_MESSAGE_BYTES)
    if not line.endswith(b"\n"):
        raise ValueError("the connection was closed")
    return line


def create_listener(address: str, port: int = PORT) -> socket.socket:
    """Listen on an address, which need not be assigned to this node yet (IP_FREEBIND)."""
    listener = socket.socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    with contextlib.suppress(OSError):
        listener.setsockopt(socket.IPPROTO_IP, getattr(socket, "IP_FREEBIND", 15), 1)
    listener.bind((address, port))
    listener.listen(16)
    return listener
