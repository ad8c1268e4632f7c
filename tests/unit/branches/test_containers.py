# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands in the containers of a branch environment."""

from __future__ import annotations

from unittest.mock import Mock

from trivet.branches.containers import Containers


def test_streamed_command_may_print_more_than_a_pipe_holds(monkeypatch):
    monkeypatch.setattr(Containers, "_exec", lambda _self, _name, command: ["timeout", "20", *command])
    lines = []
    script = "head -c 1000000 /dev/zero; cat >&2; exit 3"
    code, output = Containers(Mock(member="")).stream_command("app", ["sh", "-c", script], lines.append, stdin="a\nb")
    assert (code, len(output), lines) == (3, 1_000_000, ["a", "b"])
