# SPDX-License-Identifier: GPL-3.0-or-later
"""Only the zeros at the end of an append-only file are removed before Redis starts."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

from trivet.paths import collection_root

COMMAND = b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$2\r\n\0\0\r\n"


@pytest.mark.parametrize("zeros", [0, 1, 778, 65536, 200_000])
@pytest.mark.parametrize("commands", [b"", COMMAND, COMMAND * 5000 + b"*3\r\n$3"], ids=["empty", "whole", "incomplete"])
def test_removes_only_trailing_zeros(tmp_path: Path, commands: bytes, zeros: int) -> None:
    trim_logs = runpy.run_path(str(collection_root() / "roles/redis/files/redis-node"))["trim_logs"]
    trim_logs.__globals__["STATE"] = tmp_path
    (directory := tmp_path / "session/appendonlydir").mkdir(parents=True)
    log, base = directory / "appendonly.aof.1.incr.aof", directory / "appendonly.aof.1.base.rdb"
    log.write_bytes(commands + bytes(zeros))
    base.write_bytes(b"REDIS\0")
    trim_logs("session")
    assert (log.read_bytes(), base.read_bytes()) == (commands, b"REDIS\0")
