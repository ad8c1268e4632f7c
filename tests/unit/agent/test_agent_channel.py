# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent channel over loopback: unsigned and replayed messages are rejected."""

from __future__ import annotations

import json
import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import pytest

from trivet.node.agent import channel
from trivet.node.agent.channel import Channel, UntrustedMessage, create_listener
from trivet.node.common.errors import AgentError
from trivet.node.health.config import Member, NodeConfig

SECRET = "a-secret-of-this-environment"
MEMBERS = tuple(Member(f"n{n}", n, f"127.0.0.{n}") for n in (1, 2, 3))


def config(number: int) -> NodeConfig:
    member = MEMBERS[number - 1]
    return NodeConfig("test", member.name, number, member.address, "lo", MEMBERS)


class Served:
    """A fake agent that records its requests."""

    def __init__(self) -> None:
        self.asked: list[tuple[str, str, dict[str, Any]]] = []

    def answer(self, asker: str, question: str, arguments: Mapping[str, Any]) -> Any:
        self.asked.append((asker, question, dict(arguments)))
        if question == "refuse":
            raise AgentError("not today")
        return {"you said": dict(arguments)}


@contextmanager
def serving(number: int = 2, secret: str = SECRET) -> Iterator[tuple[Served, int]]:
    listener = create_listener(config(number).address, 0)
    served = Served()
    end = Channel(config(number), secret)
    thread = threading.Thread(target=end.serve, args=(listener, served.answer), daemon=True)
    thread.start()
    try:
        yield served, listener.getsockname()[1]
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
        thread.join(5)
        assert not thread.is_alive()


@contextmanager
def impostor(reply: Callable[[bytes], bytes]) -> Iterator[int]:
    """Run a server on n2's address that does not know the secret."""
    listener = create_listener("127.0.0.2", 0)

    def run() -> None:
        connection, _ = listener.accept()
        with connection:
            connection.sendall(b'{"challenge": "0"}\n')
            connection.sendall(reply(connection.makefile("rb").readline()))

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    yield listener.getsockname()[1]
    thread.join(5)
    listener.close()


def test_request_gets_a_response_from_its_recipient() -> None:
    with serving() as (served, port):
        answer = Channel(config(1), SECRET, port).ask(MEMBERS[1], "look", seconds=3)
    assert answer == {"you said": {"seconds": 3}}
    assert served.asked == [("n1", "look", {"seconds": 3})]


def test_rejected_request_raises_its_error() -> None:
    with serving() as (_served, port), pytest.raises(AgentError, match="n2: not today"):
        Channel(config(1), SECRET, port).ask(MEMBERS[1], "refuse")


def test_ignores_a_request_with_the_wrong_secret() -> None:
    with serving() as (served, port), pytest.raises(AgentError):
        Channel(config(1), "some-other-long-secret", port).ask(MEMBERS[1], "look")
    assert served.asked == []


def test_rejects_a_response_with_the_wrong_secret() -> None:
    with (
        impostor(lambda asked: b"0 " + asked.partition(b" ")[2]) as port,
        pytest.raises(UntrustedMessage, match="not signed"),
    ):
        Channel(config(1), SECRET, port).ask(MEMBERS[1], "look")


def test_rejects_a_reflected_request() -> None:
    with impostor(lambda asked: asked) as port, pytest.raises(UntrustedMessage, match="does not match the request"):
        Channel(config(1), SECRET, port).ask(MEMBERS[1], "look")


def dialogue(port: int, message: Callable[[str], bytes], address: str = "127.0.0.1") -> bytes:
    """Send a raw message to n2, and return the response, which may be empty."""
    with socket.create_connection(("127.0.0.2", port), 5, (address, 0)) as connection:
        stream = connection.makefile("rb")
        challenge = json.loads(stream.readline())["challenge"]
        connection.sendall(message(challenge))
        return stream.readline()


def signed(**changes: Any) -> Callable[[str], bytes]:
    def message(challenge: str) -> bytes:
        said = {"from": "n1", "to": "n2", "ask": "look", "with": {}, "nonce": "1", "challenge": challenge, **changes}
        body = json.dumps(said).encode()
        return Channel(config(1), SECRET)._sign(body) + b" " + body + b"\n"

    return message


def test_rejects_a_replayed_request() -> None:
    heard: list[bytes] = []

    def once(challenge: str) -> bytes:
        heard.append(signed()(challenge))
        return heard[0]

    with serving() as (served, port):
        assert dialogue(port, once) != b""
        assert dialogue(port, lambda _challenge: heard[0]) == b""
        assert len(served.asked) == 1


@pytest.mark.parametrize(
    ("changes", "address"),
    [
        ({"to": "n3"}, "127.0.0.1"),
        ({"from": "n3"}, "127.0.0.1"),
        ({"from": "stranger"}, "127.0.0.1"),
        ({}, "127.0.0.9"),
        ({"challenge": "older"}, "127.0.0.1"),
    ],
)
def test_ignores_a_signed_request_with_the_wrong_sender_or_recipient(changes: dict[str, Any], address: str) -> None:
    with serving() as (served, port):
        assert dialogue(port, signed(**changes), address) == b""
        assert served.asked == []


@pytest.mark.parametrize("noise", [b"\n", b"nonsense\n", b"\xff\xfe \x00\n", b"GET / HTTP/1.1\r\n"])
def test_garbage_closes_only_its_connection(noise: bytes) -> None:
    with serving() as (served, port):
        assert dialogue(port, lambda _challenge: noise) == b""
        assert dialogue(port, signed()) != b""
        assert len(served.asked) == 1


def test_rejects_a_modified_message() -> None:
    with serving() as (served, port):
        assert dialogue(port, lambda challenge: signed()(challenge).replace(b"look", b"vote")) == b""
        assert served.asked == []


def test_reports_an_unreachable_agent_within_the_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(channel, "RESPONSE_TIMEOUT_SECONDS", 0.2)
    with create_listener("127.0.0.2", 0) as silent, pytest.raises(AgentError, match="n2 is not responding"):
        Channel(config(1), SECRET, silent.getsockname()[1]).ask(MEMBERS[1], "look")
    with pytest.raises(AgentError, match="n3 is not responding"):
        Channel(config(1), SECRET, 1).ask(MEMBERS[2], "look")


def test_a_short_secret_is_refused() -> None:
    with pytest.raises(ValueError, match="16 characters"):
        Channel(config(1), "short")
