# SPDX-License-Identifier: GPL-3.0-or-later
"""A minimal HTTP/1.1 client without retries, connection pooling or redirects.

General-purpose clients silently resend a request when a keep-alive connection breaks, which would hide the failures
that the probe must count. Here the caller chooses the connection for each request, and each failure has a kind.
"""

from __future__ import annotations

import asyncio
import functools
import socket
import ssl
from dataclasses import dataclass
from typing import Self
from urllib.parse import urlsplit

import h11

from trivet.probe.failures import FailureKind, RequestFailed

MAXIMUM_HEAD_BYTES = 64 * 1024
MAXIMUM_BODY_BYTES = 8 * 1024 * 1024
TLS_SHUTDOWN_SECONDS = 2.0
PLACEHOLDER_REQUEST = h11.Request(method="GET", target="/", headers=[("Host", "any")])
"""h11 parses a response only after a request. This placeholder works for every method that the probe uses."""


class MalformedResponse(Exception):
    """The data is not a valid HTTP/1.1 response, or exceeds this client's limits."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """A base URL, resolved once so that the probe knows which address it connects to."""

    url: str
    address: str
    port: int
    authority: str
    prefix: str
    tls: ssl.SSLContext | None
    server_name: str | None

    @classmethod
    async def resolve(cls, url: str, *, host: str | None, insecure: bool) -> Self:
        """Resolve `url`. `host` overrides its name in the Host header and in TLS. Raises OSError."""
        parts = urlsplit(url)
        secure = parts.scheme == "https"
        port = parts.port or (443 if secure else 80)
        addresses = await asyncio.get_running_loop().getaddrinfo(parts.hostname, port, type=socket.SOCK_STREAM)
        # Prefer IPv4: `localhost` usually resolves to ::1 first, and the gateway addresses are IPv4.
        addresses.sort(key=lambda entry: entry[0] != socket.AF_INET)
        tls = _tls_context(insecure) if secure else None
        name = host or parts.hostname
        authority = host or parts.netloc.rpartition("@")[2]
        address = str(addresses[0][4][0])
        return cls(url, address, port, authority, parts.path.rstrip("/"), tls, name if secure else None)

    def request(
        self, method: str, target: str, headers: dict[str, str], body: bytes = b"", *, keep_alive: bool
    ) -> bytes:
        fields = {"Host": self.authority, "User-Agent": "trivet-probe", **headers}
        if not keep_alive:
            fields["Connection"] = "close"
        if body or method == "POST":
            fields["Content-Length"] = str(len(body))
        head = "".join(f"{name}: {value}\r\n" for name, value in fields.items())
        return f"{method} {self.prefix}{target} HTTP/1.1\r\n{head}\r\n".encode("latin-1") + body


@functools.cache
def _tls_context(insecure: bool) -> ssl.SSLContext:
    context = ssl.create_default_context()
    context.set_alpn_protocols(["http/1.1"])
    if insecure:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context


@dataclass(frozen=True, slots=True)
class Response:
    """A complete response. Header names are lower case, and repeated headers other than cookies are joined."""

    status: int
    headers: dict[str, str]
    cookies: tuple[str, ...]
    body: bytes
    reusable: bool

    @property
    def node(self) -> str | None:
        """The node that served the response, from the X-Node header."""
        return self.headers.get("x-node")


class ResponseParser:
    """Incrementally parses one response."""

    def __init__(self) -> None:
        self.head: dict[str, str] = {}
        self._cookies: list[str] = []
        self._status = 0
        self._body = bytearray()
        self._http = h11.Connection(h11.CLIENT, max_incomplete_event_size=MAXIMUM_HEAD_BYTES)
        self._http.send(PLACEHOLDER_REQUEST)
        self._http.send(h11.EndOfMessage())

    def feed(self, data: bytes) -> Response | None:
        """Return the response once it is complete. Raise MalformedResponse for invalid or trailing data."""
        try:
            return self._advance(data) if data else None
        except h11.RemoteProtocolError as error:
            raise MalformedResponse(f"not an HTTP/1.1 response: {str(error)[:120]}") from None

    def end(self) -> Response | None:
        """Handle the end of the stream. Return the response if that completes its body, otherwise None."""
        try:
            return self._advance(b"", closed=True)
        except h11.RemoteProtocolError:
            return None

    def _advance(self, data: bytes, *, closed: bool = False) -> Response | None:
        self._http.receive_data(data)
        while isinstance(event := self._http.next_event(), h11.InformationalResponse | h11.Response | h11.Data):
            if isinstance(event, h11.Response):
                self._parse_head(event)
            elif isinstance(event, h11.Data):
                self._body += event.data
            if max(len(self._body), int(self.head.get("content-length", 0))) > MAXIMUM_BODY_BYTES:
                raise MalformedResponse(f"body is larger than {MAXIMUM_BODY_BYTES} bytes")
        if not isinstance(event, h11.EndOfMessage):
            return None
        if self._http.trailing_data[0]:
            raise MalformedResponse("unexpected data after the end of the response")
        reusable = self._http.their_state is h11.DONE and not closed
        return Response(self._status, self.head, tuple(self._cookies), bytes(self._body), reusable)

    def _parse_head(self, response: h11.Response) -> None:
        self._status = response.status_code
        for field in response.headers:
            name, value = (part.decode("latin-1") for part in field)
            if name == "set-cookie":
                self._cookies.append(value)
            else:
                self.head[name] = f"{self.head[name]}, {value}" if name in self.head else value


class Connection(asyncio.Protocol):
    """A connection that carries one request at a time."""

    def __init__(self) -> None:
        self.node: str | None = None
        """The node that started to respond to the last request, even if the response was never completed."""
        self._transport: asyncio.Transport | None = None
        self._parser: ResponseParser | None = None
        self._pending: asyncio.Future[Response] | None = None

    @classmethod
    async def open(cls, endpoint: Endpoint, timeout: float) -> Self:
        """Connect within `timeout` seconds. Raises RequestFailed."""
        loop = asyncio.get_running_loop()
        try:
            async with asyncio.timeout(timeout):
                _, connection = await loop.create_connection(
                    cls,
                    endpoint.address,
                    endpoint.port,
                    ssl=endpoint.tls,
                    server_hostname=endpoint.server_name,
                    ssl_shutdown_timeout=TLS_SHUTDOWN_SECONDS if endpoint.tls else None,
                )
        except TimeoutError as error:
            detail = str(error) or f"no connection after {timeout:.1f} s"
            raise RequestFailed(FailureKind.CONNECT_TIMEOUT, detail) from None
        except ConnectionRefusedError as error:
            raise RequestFailed(FailureKind.CONNECT_REFUSED, str(error)) from None
        except ConnectionResetError as error:
            raise RequestFailed(FailureKind.RESET, f"while connecting: {error}") from None
        except OSError as error:  # also ssl.SSLError
            raise RequestFailed(FailureKind.CONNECT_FAILED, str(error) or type(error).__name__) from None
        return connection

    @property
    def usable(self) -> bool:
        """Whether a request can be sent: the connection is open and idle, and no unsolicited data has arrived."""
        return self._transport is not None and not self._transport.is_closing() and self._pending is None

    async def exchange(self, request: bytes) -> Response:
        """Send `request` and wait for its response. Raises RequestFailed; the connection is then closed."""
        transport = self._transport
        if transport is None or not self.usable:
            raise RuntimeError("the connection is not usable")
        self._parser = ResponseParser()
        self._pending = asyncio.get_running_loop().create_future()
        self.node = None
        transport.write(request)
        try:
            response = await self._pending
        except BaseException:
            transport.abort()
            raise
        finally:
            self._pending = self._parser = None
        if not response.reusable:
            self.close()
        return response

    def close(self) -> None:
        """Close the connection. Idempotent."""
        if self._transport is not None:
            self._transport.close()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        if self._parser is None:
            # Unsolicited data, such as a 408 after an idle timeout, makes the connection unusable.
            self.close()
            return
        try:
            response = self._parser.feed(data)
        except MalformedResponse as error:
            self._fail(FailureKind.BAD_BODY, str(error))
            return
        self.node = self._parser.head.get("x-node")
        if response is not None:
            self._succeed(response)

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        if self._parser is None:
            return
        if exc is not None:
            self._fail(FailureKind.RESET, str(exc) or type(exc).__name__)
            return
        try:
            response = self._parser.end()
        except MalformedResponse as error:
            self._fail(FailureKind.BAD_BODY, str(error))
            return
        if response is not None:
            self._succeed(response)
        else:
            when = "in the middle of" if self._parser.head else "before"
            self._fail(FailureKind.CLOSED_EARLY, f"the connection was closed {when} the response")

    def _succeed(self, response: Response) -> None:
        self._parser = None
        if self._pending is not None and not self._pending.done():
            self._pending.set_result(response)

    def _fail(self, kind: FailureKind, detail: str) -> None:
        self._parser = None
        if self._pending is not None and not self._pending.done():
            self._pending.set_exception(RequestFailed(kind, detail))


async def get_once(endpoint: Endpoint, target: str, headers: dict[str, str], timeout: float) -> Response:
    """Send one GET on a new connection. `timeout` applies only to connecting. Raises RequestFailed."""
    connection = await Connection.open(endpoint, timeout)
    try:
        return await connection.exchange(endpoint.request("GET", target, headers, keep_alive=False))
    finally:
        connection.close()
