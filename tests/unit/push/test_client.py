# SPDX-License-Identifier: GPL-3.0-or-later
"""Detecting a disconnected or stalled push client."""

from __future__ import annotations

import os

import pytest

from trivet.operations.push import ClientDisconnected, Output
from trivet.push import client
from trivet.push.client import Client


def test_a_long_line_arrives_whole() -> None:
    reader, writer = os.pipe()
    Client(writer).write("x" * 20000)
    assert os.read(reader, 65536) == b"x" * 20000 + b"\n"


def test_fails_on_a_closed_pipe() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with pytest.raises(BrokenPipeError):
        Client(writer).write("x")


def test_times_out_if_the_client_stops_reading(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "WRITE_TIMEOUT_SECONDS", 0.05)
    _reader, writer = os.pipe()
    with pytest.raises(TimeoutError):
        Client(writer).write("x" * 200_000)


def test_detects_a_closed_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "_has_sshd_ancestor", lambda: True)
    _reader, writer = os.pipe()
    connected = Client(writer)
    connected.write("x")
    monkeypatch.setattr(client, "_has_sshd_ancestor", lambda: False)
    with pytest.raises(ConnectionError):
        connected.write("y")


def test_a_lost_client_interrupts_only_interruptible_steps() -> None:
    told: list[str] = []

    def write(line: str) -> None:
        if line == "gone":
            raise BrokenPipeError
        told.append(line)

    output = Output(write)
    output("one")
    with pytest.raises(ClientDisconnected):
        output("gone")
    output("two")
    output = Output(write, committed=True)
    output("gone")
    output("three")
    assert told == ["one"]
