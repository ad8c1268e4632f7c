# SPDX-License-Identifier: GPL-3.0-or-later
"""Reachability checks for addresses. None of them starts a process or sends a request to the application."""

from __future__ import annotations

import socket
import ssl
import struct

from trivet.node.health.external import Deadline, NoAnswer, tcp_connection, unix_request
from trivet.node.health.http import OK, exchange
from trivet.node.specs.cache import CHECK_PAGE
from trivet.node.specs.gateway import HAPROXY_SOCKET, HTTP_PORT, HTTPS_PORT

_MESSAGE = struct.Struct("=IHHII")
"""``struct nlmsghdr``: length, type, flags, sequence, port."""
_ADDRESS = struct.Struct("=BBBBI")
"""``struct ifaddrmsg``: family, prefix, flags, scope, interface."""
_ATTRIBUTE = struct.Struct("=HH")
_RTM_NEWADDR, _RTM_GETADDR, _REQUEST_DUMP, _IFA_LOCAL = 20, 22, 0x301, 2

_UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
_UNVERIFIED.check_hostname = False
_UNVERIFIED.verify_mode = ssl.CERT_NONE


def interface_addresses(interface: str) -> set[str]:
    """List an interface's IPv4 addresses through rtnetlink(7). Raise OSError if it does not exist."""
    index, addresses = socket.if_nametoindex(interface), set[str]()
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as kernel:
        kernel.settimeout(1.0)
        head = _MESSAGE.pack(_MESSAGE.size + _ADDRESS.size, _RTM_GETADDR, _REQUEST_DUMP, 1, 0)
        kernel.send(head + _ADDRESS.pack(socket.AF_INET, 0, 0, 0, 0))
        while True:
            data = kernel.recv(65536)
            while data:
                length, kind, *_ = _MESSAGE.unpack_from(data)
                if kind != _RTM_NEWADDR:
                    return addresses
                if _ADDRESS.unpack_from(data, _MESSAGE.size)[-1] == index:
                    addresses |= _parse_local_address(data[_MESSAGE.size + _ADDRESS.size : length])
                data = data[(length + 3) & ~3 :]


def _parse_local_address(attributes: bytes) -> set[str]:
    while attributes:
        length, kind = _ATTRIBUTE.unpack_from(attributes)
        if kind == _IFA_LOCAL:
            return {socket.inet_ntoa(attributes[_ATTRIBUTE.size : length])}
        attributes = attributes[(length + 3) & ~3 :]
    return set()


def is_listening(address: str, deadline: Deadline) -> bool:
    """Return whether the HTTP port accepts connections. The kernel accepts them even if HAProxy is frozen."""
    try:
        tcp_connection(address, HTTP_PORT.default, deadline).close()
    except NoAnswer:
        return False
    return True


def is_proxy_serving(deadline: Deadline) -> bool:
    try:
        return is_listening("127.0.0.1", deadline) and bool(
            unix_request(HAPROXY_SOCKET.default, "show version\n", deadline)
        )
    except NoAnswer:
        return False


def accepts_tls(address: str, name: str, deadline: Deadline) -> bool:
    """Return whether a machine completes a TLS handshake. The certificate is not verified."""
    try:
        with tcp_connection(address, HTTPS_PORT.default, deadline) as connection:
            _UNVERIFIED.wrap_socket(connection, server_hostname=name).close()
    except (NoAnswer, OSError):
        return False
    return True


def is_edge_serving(address: str, name: str, deadline: Deadline) -> bool:
    """Return whether an edge responds and reports that it can reach the nodes."""
    try:
        with (
            tcp_connection(address, HTTPS_PORT.default, deadline) as connection,
            _UNVERIFIED.wrap_socket(connection, server_hostname=name) as secure,
        ):
            return exchange(secure, "GET", f"/{CHECK_PAGE.default}", {"Host": name}).status == OK
    except (NoAnswer, OSError, ValueError):
        return False
