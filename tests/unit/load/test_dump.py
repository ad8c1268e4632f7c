# SPDX-License-Identifier: GPL-3.0-or-later
"""How a dump is split and rewritten. tests/databases/test_load.py loads the result into a server."""

import bz2
import io
import lzma
import tarfile
import tracemalloc
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.changes.load import reader
from trivet.changes.load.dump import Dump, Target
from trivet.errors import InputError

DUMPS = sorted((Path(__file__).parents[2] / "databases/dumps").glob("*.sql"))
END = b"\nDELIMITER ;\n"
ITEM = b"CREATE TABLE item (id INT);"


class Trickle(io.BytesIO):
    """Returns a few bytes at a time, so that every token crosses the end of the buffer."""

    def read(self, _size=-1):
        return super().read(7)


def read(text, stream=io.BytesIO, **options):
    dump = Dump(stream(text), "old.sql", Target("shop"), **options)
    return b"".join(dump.blocks()).removesuffix(END), dump.summary


def words(text):
    return b" ".join(read(text)[0].split()).decode()


@pytest.mark.parametrize(
    "text",
    [
        b"/*!999999\\- enable the sandbox mode */ \n",
        b"/*M!999999\\- enable the sandbox mode */ \n",
        b"/usr/bin/mysqldump: Deprecated program name. It will be removed in a future release\n",
        b"/*!40000 ALTER TABLE `a``b` DISABLE KEYS */;\nalter table b enable  keys;\r\n",
        b"lock tables\n`a` write;\n",
        b"set session sql_log_bin = 0;\n",
        b"SET GLOBAL gtid_slave_pos='0-1-5';\n",
        b"STOP SLAVE;\nchange master to master_log_file='a;b';\nFLUSH PRIVILEGES;\n",
        b"\xef\xbb\xbfUSE `a``b`;\r\n",
        b"# it's\n-- it's\n/* it's;\n */\n",
    ],
)
def test_a_skipped_statement_keeps_the_line_numbers(text):
    assert read(text + b"DO 1;")[0] == b"\n" * text.count(b"\n") + b"DO 1;"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("create table t (a int) engine myisam;", "create table t (a int) engine InnoDB;"),
        ("CREATE TABLE t (a INT)\nENGINE\n=\n'Aria', PAGE_CHECKSUM=1;", "CREATE TABLE t (a INT) ENGINE = InnoDB ;"),
        ("ALTER TABLE t ENGINE=MyISAM ROW_FORMAT PAGE;", "ALTER TABLE t ENGINE=InnoDB ;"),
        ("CREATE TABLE t (a INT) `compression`='tokudb_zlib';", "CREATE TABLE t (a INT) ;"),
        ("CREATE TABLE t (a TEXT COLLATE 'UTF8MB4_0900_BIN');", "CREATE TABLE t (a TEXT COLLATE 'utf8mb4_nopad_bin');"),
        ("CREATE DEFINER = CURRENT_USER() VIEW v AS SELECT 1;", "CREATE VIEW v AS SELECT 1;"),
        ("create definer=`a``b`@'%' event e on schedule x;", "create event e on schedule x;"),
        ("CREATE OR REPLACE DEFINER=role FUNCTION f();", "CREATE OR REPLACE FUNCTION f();"),
        ("CREATE DEFINER=a@10.0.0.1 PROCEDURE p();", "CREATE PROCEDURE p();"),
        ("DROP VIEW v;", "DROP VIEW IF EXISTS v;"),
        ("USE old; CREATE VIEW v AS SELECT old.f(old.t.a) FROM old . t;", "CREATE VIEW v AS SELECT f(t.a) FROM t;"),
    ],
)
def test_every_spelling_is_translated(before, after):
    assert words(before.encode()) == after


@pytest.mark.parametrize(
    "text",
    [
        "CREATE TABLE t (`utf8mb4_0900_bin` TEXT DEFAULT 'it\\'s COLLATE utf8mb4_0900_ai_ci');",
        "CREATE TABLE t (engine TEXT, compression INT DEFAULT 1) COMMENT 'ENGINE=MyISAM' ENGINE=MEMORY;",
        "CREATE TABLE t (a INT, KEY k (a) /*!80000 INVISIBLE */) ROW_FORMAT=COMPACT;",
        "CREATE VIEW v AS SELECT 'DEFINER=a@b', shop.id FROM t AS shop;",
        "CREATE TABLE shop (id INT);CREATE TABLE id (a INT);CREATE VIEW v AS SELECT shop.id FROM shop;",
        "SET @sql_log_bin = @@GLOBAL.sql_log_bin;",
        "SELECT 1--1, 2/3;",
        "SET sql_mode = 'NO_BACKSLASH_ESCAPES';INSERT INTO t VALUES ('\\');SET sql_mode = @old;DO '\\';';",
    ],
)
def test_what_only_resembles_a_problem_is_unchanged(text):
    assert read(text.encode())[0].decode() == text


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        (b"INSERT INTO item VALUES (1),(2) , (3);insert into `item` (`value`) value(4);", 4),
        (b"INSERT INTO item VALUES ('),('),('\\\\'),('\\'),('),(POINT((1),(2)));", 4),
        (b"INSERT INTO item VALUES (1),(2);TRUNCATE item;INSERT INTO item VALUES (1);", 1),
        (b"INSERT INTO item VALUES (1),(2);DELETE FROM item WHERE id = 1;", 0),
        (b"INSERT INTO item VALUES (1);INSERT INTO item VALUES (1) ON DUPLICATE KEY UPDATE id = VALUES(id);", 1),
        (b"INSERT INTO item VALUES (1);INSERT INTO item SELECT * FROM (VALUES (1)) x WHERE (0);", 1),
        (b'INSERT INTO item VALUES ("),(");', 0),
        (b"REPLACE INTO item VALUES (1),(1);", 0),
    ],
)
def test_the_expected_rows_are_a_lower_bound(text, rows):
    assert read(ITEM + text)[1].rows == {"item": rows}


@pytest.mark.parametrize(
    ("text", "why"),
    [
        (b"", "is empty"),
        (b"-- nothing\n", "is empty"),
        (bz2.compress(b"DO 1"), "bzip2"),
        (lzma.compress(b"DO 1"), "xz"),
        (tarfile.TarInfo("old.sql").tobuf(), "tar archive"),
        ("DO 1".encode("utf-16"), "UTF-16"),
        (b"USE `main`;\nUSE `mysql`;\n", "line 2: the dump has several databases"),
        (b"CREATE TABLE a.t (i INT);\nCREATE TABLE b.t (i INT);", "line 2: the dump has several databases"),
        (b"-- MySQL dump 10.13\n-- Dump completed\n-- MySQL dump 10.13\nDO 1;\n", "ends at line 4"),
        (b"DO 1;\nDELETE FROM item", "starts in line 2"),
        (b"DO 'open;\n", "starts in line 1"),
        (b"DO 1;\n/* open", "starts in line 2"),
        (b"DROP TABLE item\n", "starts in line 1"),
        (b"DELIMITER \\\n", "line 1: DELIMITER needs"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_error_names_why_a_dump_cannot_be_loaded(text, why):
    with pytest.raises(InputError, match=rf"old\.sql.*{why}"):
        read(text)


@pytest.mark.parametrize("path", [path for path in DUMPS if path.stem != "dbeaver"], ids=lambda path: path.stem)
def test_rejects_a_dump_truncated_anywhere_among_its_tables(path):
    text = path.read_bytes()
    assert read(text, Trickle)[0] == read(text)[0] and read(text)[1].is_verifiable
    for end in range(text.index(b"CREATE TABLE"), text.rindex(b"store_id"), 13):
        with pytest.raises(InputError, match="is truncated"):
            read(text[:end])


@given(
    values=st.lists(
        st.lists(st.sampled_from([b"\\\\", b"\\'", b"''", b";", b"\n", b"-- ", b"/*", b'"', b"),(", b"$$"]))
    ),
    delimiter=st.sampled_from([b";", b";;", b"$$", b"//"]),
)
def test_values_are_passed_on_byte_for_byte(values, delimiter):
    rows = b",".join(b"('%b')" % b"".join(value) for value in [*values, [b"\\'"] * 600])
    text = b"%b\nDELIMITER %b\nINSERT INTO item VALUES %b%b" % (ITEM, delimiter, rows, delimiter)
    rewritten, summary = read(text, Trickle)
    assert (rewritten, summary.rows) == (text, {"item": len(values) + 1})


def test_memory_does_not_grow_with_the_dump():
    statement = b"INSERT INTO item VALUES %b;\n" % b",".join([b"(1,'%b')" % (b"x" * 200)] * 2000)
    dump = Dump(io.BytesIO(ITEM + statement * 100), "old.sql", Target("shop"))
    tracemalloc.start()
    try:
        assert sum(map(len, dump.blocks())) > 40_000_000
        assert tracemalloc.get_traced_memory()[1] < 10_000_000
    finally:
        tracemalloc.stop()


def test_a_statement_has_a_size_limit(monkeypatch):
    monkeypatch.setattr(reader, "MAX_STATEMENT_BYTES", 1000)
    with pytest.raises(InputError, match="line 2: the statement is larger than"):
        read(b"DO 1;\nDO '" + b"x" * 2000, Trickle)
