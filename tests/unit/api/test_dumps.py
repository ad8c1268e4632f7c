# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading dumps: decompression, byte counts, and removal of definers."""

from __future__ import annotations

import gzip
import io
import os
import subprocess
from collections.abc import Callable
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.unit.environments import environment
from trivet.changes.sync.dumps import DefinerFilter, decompressed, is_production, without_definers
from trivet.errors import InputError
from trivet.machines.app_access.application import ApplicationClient, DumpChoice

TEXT = b"INSERT INTO `a` VALUES (1,'x');\n" * 100_000


def by_zstd(text: bytes) -> bytes:
    return subprocess.run(["zstd", "-q"], input=text, capture_output=True, check=True).stdout


@pytest.mark.parametrize("pack", [bytes, gzip.compress, by_zstd])
def test_reads_every_compression_format(pack: Callable[[bytes], bytes]) -> None:
    told: list[int] = []
    packed = pack(TEXT)
    with decompressed(io.BytesIO(packed), told.append) as stream:
        assert b"".join(stream) == TEXT
    assert told == sorted(told) and told[-1] == len(packed)


@pytest.mark.parametrize("pack", [gzip.compress, by_zstd])
def test_rejects_a_truncated_archive(pack: Callable[[bytes], bytes]) -> None:
    packed = pack(os.urandom(500_000))
    with pytest.raises(InputError, match="the dump is corrupt"), decompressed(io.BytesIO(packed[:-9]), str) as stream:
        stream.read()


@pytest.mark.parametrize(
    ("line", "left"),
    [
        (b"/*!50013 DEFINER=`root`@`localhost` SQL SECURITY DEFINER */\n", b"/*!50013 SQL SECURITY DEFINER */\n"),
        (
            b"/*!50003 CREATE*/ /*!50017 DEFINER=`a``b`@`%`*/ /*!50003 TRIGGER t AFTER\n",
            b"/*!50003 CREATE*/ /*!50017 */ /*!50003 TRIGGER t AFTER\n",
        ),
        (b"CREATE DEFINER=`a`@`%` PROCEDURE `p`()\n", b"CREATE PROCEDURE `p`()\n"),
        (b"CREATE ALGORITHM=UNDEFINED DEFINER=`a`@`%` VIEW x\n", b"CREATE ALGORITHM=UNDEFINED VIEW x\n"),
        (b"INSERT INTO a VALUES ('CREATE DEFINER=`a`@`%` VIEW');\n",) * 2,
    ],
)
def test_removes_definers(line: bytes, left: bytes) -> None:
    assert list(without_definers([line])) == [left]


@given(st.lists(st.binary().filter(lambda line: b"DEFINER" not in line)))
def test_leaves_other_lines_unchanged(lines: list[bytes]) -> None:
    assert list(without_definers(lines)) == lines


@given(st.lists(st.sampled_from([b"CREATE DEF", b"INER=`a`@`%` ", b"VIEW v", b"\n", b"x"])))
def test_result_does_not_depend_on_chunking(pieces: list[bytes]) -> None:
    taken = io.BytesIO()
    sink = DefinerFilter(taken)
    for piece in pieces:
        sink.write(piece)
    sink.finish()
    assert taken.getvalue() == b"".join(without_definers(b"".join(pieces).splitlines(keepends=True)))


def test_selects_tables_by_pattern(monkeypatch: pytest.MonkeyPatch) -> None:
    inside = ApplicationClient(environment(), environment().nodes[0], "shop-0-0", {}, {"database": {"path": "shop"}})
    monkeypatch.setattr(ApplicationClient, "tables", lambda *_: ("sales_order", "sales_bestsellers", "report_event"))
    assert DumpChoice().dump_arguments(inside, "database") == ([], [])
    assert DumpChoice(excluded=("report_*",), schema_only=True).dump_arguments(inside, "database") == (
        ["--no-data", "--ignore-table=shop.report_event"],
        [],
    )
    assert DumpChoice(("sales_*",), ("sales_b*",)).dump_arguments(inside, "database") == ([], ["sales_order"])
    with pytest.raises(InputError, match="has no table sale_order; did you mean `sales_order`"):
        DumpChoice(("sale_order",)).dump_arguments(inside, "database")
    with pytest.raises(InputError, match="no table is left"):
        DumpChoice(("report_event",), ("report_*",)).dump_arguments(inside, "database")


def test_detects_production_by_name() -> None:
    assert is_production(replace(environment(), name="production")) and not is_production(environment())
    assert is_production(replace(environment(), variables={"trivet_branch": "production"}))
