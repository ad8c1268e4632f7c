# SPDX-License-Identifier: GPL-3.0-or-later
"""Lines of dumps that a MariaDB of the tests does not write; tests/databases has those that it does."""

from __future__ import annotations

import bz2
import io
import lzma
import tarfile

import pytest

from trivet.changes.sync.foreign import ForeignDump
from trivet.errors import InputError


def fitted(text: bytes, *own: str, partial: bool = False) -> bytes:
    return b"".join(ForeignDump("old.sql", own, partial=partial).fitted(io.BytesIO(text)))


@pytest.mark.parametrize(
    "text",
    [
        b"/*!999999\\- enable the sandbox mode */ \n",
        b"mysqldump: [Warning] Using a password on the command line interface can be insecure.\n",
        b"/*!40000 ALTER TABLE `a``b` DISABLE KEYS */;\n/*!40000 ALTER TABLE `a``b` ENABLE KEYS */;\r\n",
        b"SET @@SESSION.SQL_LOG_BIN= 0;\n",
        b"SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1-5,\nb:1-9';\n",
        b"\xef\xbb\xbfUSE `a``b`;\r\n",
    ],
)
def test_what_is_of_the_old_server_leaves_empty_lines(text: bytes) -> None:
    assert fitted(text + b"DO 1") == b"\n" * text.count(b"\n") + b"DO 1"


def test_texts_and_the_applications_own_databases_stay() -> None:
    text = b"USE `a`;\nUSE b;\n  `utf8mb4_0900_bin` text DEFAULT 'it\\'s utf8mb4_0900_ai_ci',\n"
    assert fitted(text, "a", "b") == text


@pytest.mark.parametrize(
    ("text", "why"),
    [
        (b"", "is empty"),
        (bz2.compress(b"DO 1"), "bzip2"),
        (lzma.compress(b"DO 1"), "xz"),
        (tarfile.TarInfo("old.sql").tobuf(), "tar archive"),
        ("DO 1".encode("utf-16"), "UTF-16"),
        (b"USE `main`;\nUSE `mysql`;\n", "line 2: it has several databases"),
        (b"-- MySQL dump 10.13\n-- Dump completed\n-- MySQL dump 10.13\nDO 1;\n", "ends in line 4"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_what_cannot_be_loaded_is_named(text: bytes, why: str) -> None:
    with pytest.raises(InputError, match=rf"old\.sql.*{why}"):
        fitted(text)


def test_a_part_of_a_dump_is_taken_when_that_is_meant() -> None:
    text = b"-- MySQL dump 10.13\nDO 1;"
    assert fitted(text, partial=True) == text
