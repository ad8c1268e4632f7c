# SPDX-License-Identifier: GPL-3.0-or-later
"""Tunnels, from a local port through a real process to a server on this machine."""

from __future__ import annotations

import base64
import io
import json
import socket
import socketserver
import subprocess
import sys
import threading
from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock
from urllib.parse import urlsplit

import pytest

from trivet.api import Tunnel
from trivet.errors import InputError, RemoteError
from trivet.machines.app_access import read_only, relay
from trivet.machines.app_access.read_only import redis_command
from trivet.machines.remote import NodeCommand
from trivet.operations import tunnel

REFUSED = redis_command(read_only.REFUSAL.encode())


def filtered(forward, data: bytes) -> tuple[bytes, bytes]:
    sent, responses = io.BytesIO(), io.BytesIO()
    forward(io.BytesIO(data), sent.write, responses.write)
    return sent.getvalue(), responses.getvalue()


@pytest.mark.parametrize(
    "command",
    [b"SET a 1", b"flushall", b"EVAL x 0", b"CONFIG GET requirepass", b"CLIENT KILL x", b"GETDEL a", b"KEYS *"],
)
def test_redis_writes_are_replaced_in_order(command):
    read = redis_command(b"get", b"a\r\n*1\r\n$8\r\nFLUSHALL")
    data = read + redis_command(*command.split()) + command + b"\r\nclient setname a\r\n"
    expected = read + REFUSED * 2 + redis_command(b"client", b"setname", b"a")
    assert filtered(read_only.forward_redis_reads, data) == (expected, b"")


@pytest.mark.parametrize(
    "data", [b"*x\r\n", b"*1\r\n$-1\r\n", b"*1\r\n$99999999999\r\n", b"*2\r\n$3\r\nGET\r\n$5\r\na"]
)
def test_an_invalid_redis_command_ends_the_connection(data):
    with pytest.raises(ValueError, match=r"invalid literal|the command is"):
        filtered(read_only.forward_redis_reads, data)


@pytest.mark.parametrize(
    ("head", "status"),
    [
        ("DELETE /products HTTP/1.1", b"403"),
        ("POST /products/_doc/_search HTTP/1.1", b"403"),
        ("POST /products/_delete_by_query?a=/_search HTTP/1.1", b"403"),
        ("POST /_scripts/_search HTTP/1.1", b"403"),
        ("POST /_snapshot/_search HTTP/1.1", b"403"),
        ("POST /_bulk HTTP/1.1", b"403"),
        ("POST /_search HTTP/1.1\r\nTransfer-Encoding: chunked", b"400"),
        ("POST /_search HTTP/1.1\r\nContent-Length: 0\r\nContent-Length: 5", b"400"),
        ("POST /_search HTTP/1.1\r\nContent-Length: -1", b"400"),
    ],
)
def test_search_forwards_only_the_reads_before_a_refusal(head, status):
    reads = (
        b"GET /_cat/indices HTTP/1.1\r\nHost: a\r\n\r\nPOST /a,b*/_search?q=x HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}"
    )
    reads += b"POST /_all/_count HTTP/1.1\r\n\r\n"
    sent, response = filtered(read_only.forward_search_reads, reads + f"{head}\r\n\r\n".encode() + reads)
    assert (sent, response.split()[1]) == (reads, status)


class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        while block := self.request.recv(65536):
            self.request.sendall(b"+OK\r\n" if block == redis_command(b"AUTH", b"s/cret") else block)


@pytest.fixture
def shop(monkeypatch):
    """An environment whose services all echo, except the database's writer, which is down."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Echo) as server, socket.socket() as down:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        down.bind(("127.0.0.1", 0))
        address = {"host": "127.0.0.1", "port": server.server_address[1], "path": None, "password": "s/cret"}
        database = {**address, "scheme": "mysql", "type": "mysql:10.11", "username": "app", "path": "shop"}
        services = {
            "database": {**database, "port": down.getsockname()[1]},
            "database-slave": database,
            "redis": {**address, "scheme": "redis", "type": "valkey:8"},
            "search": {**address, "scheme": "http", "type": "opensearch:2", "password": None},
            "queue": {**address, "scheme": "amqp", "type": "rabbitmq:4", "username": "app", "path": "/"},
        }
        encoded = base64.b64encode(json.dumps({name: [item] for name, item in services.items()}).encode())
        shop = SimpleNamespace(node=Mock(door=None), machine=Mock(), read=lambda _argv: encoded + b"\n")
        environment = Mock(variables={"trivet_secrets": {"application_key": "key"}})
        monkeypatch.setattr(tunnel, "locate_environment", lambda _name: environment)
        monkeypatch.setattr(tunnel, "connect_to_application", lambda *_, **_options: shop)
        monkeypatch.setattr(tunnel, "Nodes", nullcontext)
        monkeypatch.setattr(tunnel, "NodeMachine", lambda *_: shop.machine)
        monkeypatch.setattr(tunnel, "PORTS", [0])
        monkeypatch.setattr(relay, "node_command", lambda _node, argv, terminal: Mock(read=NodeCommand(tuple(argv))))
        yield shop
        server.shutdown()


def exchange(port: int, data: bytes) -> bytes:
    with socket.create_connection(("127.0.0.1", port), 60) as client, client.makefile("rb") as responses:
        client.sendall(data)
        client.shutdown(socket.SHUT_WR)
        return responses.read()


def test_a_cluster_is_read_only(shop):
    with Tunnel("production") as endpoints:
        database, redis, search = endpoints
        assert all(item.read_only and "cret" not in item.url for item in endpoints)
        assert urlsplit(database.url).username == "trivet_tunnel_shop"
        assert exchange(database.port, bytes(range(256)) * 256) == bytes(range(256)) * 256
        assert exchange(redis.port, b"GET a\r\nDEL a\r\n") == redis_command(b"GET", b"a") + REFUSED
        assert exchange(search.port, b"DELETE /a HTTP/1.1\r\n\r\n").startswith(b"HTTP/1.1 403")
    script = shop.machine.run.call_args.kwargs["stdin"]
    assert script.count("GRANT ") == script.count("GRANT SELECT ON `shop`.* TO 'trivet_tunnel_shop'") == 1
    for name, message in (("queue", "cannot be opened read-only"), ("127.0.0.1:22", "there is no relationship")):
        with pytest.raises(InputError, match=message):
            Tunnel("production", name).relay(io.BytesIO(), io.BytesIO())


@pytest.mark.parametrize("is_branch", [False, True])
def test_write_access_uses_the_applications_logins(shop, is_branch):
    shop.node.door, events = Mock() if is_branch else None, []
    with Tunnel("production", write=not is_branch, listener=events.append) as (database, queue, redis, _search):
        assert queue.url == f"amqp://app:s%2Fcret@127.0.0.1:{queue.port}/%2F" and not queue.read_only
        assert exchange(redis.port, b"DEL a\r\n") == b"DEL a\r\n"
        assert exchange(database.port, b"") == b""
    assert "database: the connection failed: cannot connect to 127.0.0.1" in events[0].text
    shop.machine.run.assert_not_called()


def test_limits_connections_and_leaves_none_after_closing(shop, monkeypatch):
    monkeypatch.setattr(relay, "MAX_CONNECTIONS", 1)
    with Tunnel("production", "database") as (database,):
        client = socket.create_connection(("127.0.0.1", database.port), 60)
        client.sendall(b"a")
        assert client.recv(1) == b"a"
        with socket.create_connection(("127.0.0.1", database.port), 60) as second:
            assert second.recv(1) == b""
        with pytest.raises(InputError, match="already in use"), Tunnel("production", "redis", port=database.port):
            pytest.fail("two tunnels share a port")
    with client:
        assert client.recv(1) == b""
    with socket.create_server(("127.0.0.1", database.port)) as free:
        assert free.getsockname()[1] == database.port


def test_a_push_key_sends_only_names(tmp_path, monkeypatch):
    login = {
        "scheme": "redis",
        "username": None,
        "password": "",
        "path": None,
        "read_only": False,
        "needs_write": False,
    }
    (tmp_path / "ssh").write_text(f"""case "$3" in
        'tunnel --write production') echo '{json.dumps({"relationships": {"redis": login}})}' ;;
        'tunnel --write production redis') cat ;;
        *) printf 'E: vera has the role viewer\\n  next: ask an admin' >&2; exit 1 ;;
    esac""")
    monkeypatch.setenv("GIT_SSH_COMMAND", f"sh {tmp_path}/ssh")
    monkeypatch.setattr(tunnel, "PORTS", [0])
    with Tunnel("production", write=True, grid="git@grid") as (redis,):
        assert exchange(redis.port, b"PING") == b"PING"
    with pytest.raises(RemoteError, match=r"^git@grid: vera has the role viewer$"):
        Tunnel("staging", grid="git@grid").logins()


def test_stdio_exits_when_the_service_closes_while_the_client_is_connected():
    program = """
from trivet.machines.app_access.relay import Route
from trivet.machines.remote import NodeCommand
from trivet.operations import tunnel
from unittest.mock import Mock
tunnel._Services = lambda *_: Mock(route=lambda _name: Route(NodeCommand(("head", "-c", "2"))))
from trivet.cli.main import main
main()
"""
    argv = [sys.executable, "-c", program, "tunnel", "--stdio", "--", "shop:production", "database"]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        process.stdin.write(b"\0\xff")
        assert (process.stdout.read(), process.wait(200)) == (b"\0\xff", 0)
