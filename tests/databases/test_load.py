# SPDX-License-Identifier: GPL-3.0-or-later
"""`trivet db load` into a Galera member with a binary log, as on a node with backups."""

from __future__ import annotations

import io
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.databases.conftest import Scratch, servers
from tests.databases.shop import Shop
from trivet.changes.load import previous
from trivet.errors import InputError, RemoteError, TrivetError
from trivet.operations.load import PreviousDatabase

DUMPS = sorted(Path(__file__).with_name("dumps").glob("*.sql"))
LIVE = """
CREATE TABLE item (id INT PRIMARY KEY, stock INT);
CREATE TABLE log (id INT PRIMARY KEY);
CREATE TABLE sale (id INT PRIMARY KEY, item_id INT, KEY of_item (item_id),
  CONSTRAINT sale_item FOREIGN KEY (item_id) REFERENCES item (id) ON DELETE CASCADE);
CREATE TRIGGER sold AFTER INSERT ON sale FOR EACH ROW INSERT INTO log VALUES (NEW.id);
CREATE VIEW sold_items AS SELECT item_id FROM sale;
INSERT INTO item VALUES (1, 5), (2, 5); INSERT INTO sale VALUES (1, 1);
"""
ITEM = "CREATE TABLE item (id INT PRIMARY KEY, stock INT);\nINSERT INTO item VALUES (1, 9), (3, 9);\n"
SOURCE = r"""
CREATE OR REPLACE DATABASE main; USE main;
CREATE TABLE sale (id INT PRIMARY KEY, note BLOB);
CREATE TABLE item (id INT PRIMARY KEY, CONSTRAINT of_sale FOREIGN KEY (id) REFERENCES sale (id));
CREATE TABLE `old log` (id INT) ENGINE=MyISAM ROW_FORMAT=FIXED COMMENT ' ROW_FORMAT=FIXED';
CREATE TABLE visit (id INT) ENGINE=Aria TRANSACTIONAL=1;
CREATE TABLE history (id INT PRIMARY KEY) WITH SYSTEM VERSIONING;
CREATE TABLE index_tmp (id INT PRIMARY KEY) ENGINE=MEMORY;
CREATE SEQUENCE numbers INCREMENT BY 0;
INSERT INTO sale VALUES (1, '\nUSE `main`;\n) ENGINE=MyISAM utf8mb4_0900_ai_ci'), (2, x'00ff0d0a5c27');
INSERT INTO history VALUES (1);
CREATE TRIGGER logged AFTER INSERT ON sale FOR EACH ROW INSERT INTO main.`old log` VALUES (NEW.id);
CREATE FUNCTION twice (n INT) RETURNS INT DETERMINISTIC RETURN 2 * n;
CREATE VIEW stock AS SELECT twice(id) AS n FROM sale;
CREATE VIEW a_stock AS SELECT n FROM stock;
ALTER DATABASE main COLLATE utf8mb4_bin;
"""
BOTH_MODES = pytest.mark.parametrize("replace", [False, True], ids=["merge", "replace"])


@pytest.fixture(scope="module")
def member(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        address = "{}:{}".format(*free.getsockname())
    options = (
        *("--wsrep-on=ON", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-cluster-address=gcomm://"),
        f"--wsrep-provider-options=gmcast.listen_addr=tcp://{address};gcache.size=16M",
        *(f"--wsrep-node-address={address}", "--binlog-format=ROW", "--innodb-autoinc-lock-mode=2"),
        *("--log-bin=binary", "--log-slave-updates", "--server-id=1", "--log-bin-trust-function-creators"),
        "--max-allowed-packet=64M",
    )
    folder = tmp_path_factory.mktemp("load")
    with servers(folder) as start, pytest.MonkeyPatch.context() as monkeypatch:
        yield Shop.on(start("member", *options), folder, monkeypatch)


@pytest.fixture
def shop(member: Shop) -> Shop:
    member.reset(LIVE)
    return member


def assert_refused(shop: Shop, dump: bytes | str, message: str, **options: bool) -> None:
    before = shop.state()
    with pytest.raises(TrivetError, match=message):
        shop.load(dump, **options)
    assert shop.state() == before


def references(shop: Shop) -> list[str]:
    return shop.server.ask(
        "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, '>', REFERENCED_TABLE_SCHEMA, '.', REFERENCED_TABLE_NAME)"
        " FROM information_schema.KEY_COLUMN_USAGE WHERE TABLE_SCHEMA LIKE 'shop%' AND REFERENCED_TABLE_NAME > ''"
        " ORDER BY 1"
    ).split()


@BOTH_MODES
@pytest.mark.parametrize(
    "options",
    [
        (),
        ("--single-transaction", "--no-autocommit", "--quick"),
        ("--add-drop-database", "--master-data", "--databases"),
        ("--compact", "--skip-extended-insert", "--complete-insert", "--hex-blob"),
        ("--skip-comments", "--replace"),
    ],
    ids=["default", "ece-tools", "databases", "compact", "replace-into"],
)
def test_the_output_of_mariadb_dump_loads(member: Shop, options: tuple[str, ...], replace: bool) -> None:
    member.reset("CREATE TABLE installed (id INT PRIMARY KEY);")
    member.server.ask(SOURCE)
    argv = ["mariadb-dump", "--no-defaults", "-uroot", f"--socket={member.server.socket}", "--routines"]
    dump = subprocess.run([*argv, "--skip-lock-tables", *options, "main"], capture_output=True, check=True).stdout
    loaded = member.load(dump, replace=replace)
    assert (loaded.tables, loaded.removed_tables) == (7, ["installed"] if replace else [])
    assert member.ask("SELECT HEX(note) FROM sale") == member.server.ask("SELECT HEX(note) FROM main.sale").split()
    used = "INSERT INTO sale VALUES (7, ''); INSERT INTO item VALUES (7); SELECT MAX(n), id FROM a_stock, `old log`"
    assert member.ask(used) == ["14", "7"]
    content = member.state()
    assert "MyISAM DEFAULT" not in content and "Aria" not in content
    assert "`root`" not in content and "__next" not in content and "trivet_load" not in content
    assert ("`installed`" in content) is not replace


@BOTH_MODES
@pytest.mark.parametrize("path", DUMPS, ids=lambda path: path.stem)
def test_the_dumps_of_other_programs_load(shop: Shop, path: Path, replace: bool) -> None:
    assert shop.load(path.read_bytes(), replace=replace).tables == 2
    assert shop.ask("SELECT store_id FROM store") == ["0", "1"]
    assert shop.ask("SELECT HEX(body) FROM page") == ["it's;\nUSE x; 😀".encode().hex().upper(), "NULL"]
    assert shop.ask("INSERT INTO page VALUES (3, 0, ''); DELETE FROM store WHERE store_id = 1") == []
    assert shop.ask("SELECT id FROM page; SELECT body FROM page WHERE id = 3") == ["1", "3", "added"]


@pytest.mark.parametrize(
    "statement",
    ["use shop;", "USE   `shop` ; -- again", "/*!40000 USE shop */;", "Use\n\tshop\n;", "DROP SCHEMA IF EXISTS shop;"],
)
def test_a_dump_that_names_the_live_database_replaces_it(shop: Shop, statement: str) -> None:
    loaded = shop.load(f"{statement}\nDROP TABLE IF EXISTS shop.item;\n{ITEM}", replace=True)
    assert (shop.ask("SHOW TABLES"), shop.ask("SELECT id FROM item")) == (["item"], ["1", "3"])
    assert loaded.removed_tables == ["log", "sale"]


@BOTH_MODES
@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("EXECUTE IMMEDIATE 'DELETE FROM shop.sale';", r"at line 3: DELETE command denied"),
        ("EXECUTE IMMEDIATE 'DROP DATABASE shop';", "at line 3: Access denied"),
        ("EXECUTE IMMEDIATE 'DELETE FROM item';", "the table item has 0 of the dump's 2 rows"),
        ("EXECUTE IMMEDIATE 'DROP TABLE item';", "the table item is missing"),
        ("SET autocommit = 0; INSERT INTO item VALUES (4, 4);", "the table item has 2 of the dump's 3 rows"),
        ("SET default_storage_engine = MyISAM; CREATE TABLE t (id INT);", "the table t uses the engine MyISAM"),
        ("CREATE TRIGGER t AFTER INSERT ON item FOR EACH ROW INSERT INTO gone VALUES (1);", "line 3 writes to .* gone"),
        ("CREATE TABLE t (id INT); CREATE VIEW v AS SELECT id FROM t; DROP TABLE t;", "the view v refers to"),
        ("\n\nINSERT INTO item VALUES (1, 1);", "at line 5: Duplicate entry"),
        ("GRANT ALL ON *.* TO app@localhost;", "at line 3: Access denied"),
        ("\\! touch executed\n;", "at line 3"),
        ("LOAD DATA LOCAL INFILE '/etc/hostname' INTO TABLE item;", "at line 3"),
        ("USE a; USE b;", "line 3: the dump has several databases"),
        ("INSERT INTO item VALUES (4, 4)", "inside the statement that starts in line 3"),
        ("mysqldump: Error 2013: Lost connection to server during query\n", "line 3: the dump program failed"),
    ],
)
def test_a_faulty_dump_changes_nothing(shop: Shop, statement: str, message: str, replace: bool) -> None:
    assert_refused(shop, ITEM + statement, message, replace=replace)


def test_an_interrupt_changes_nothing(shop: Shop) -> None:
    class Interrupted(io.BytesIO):
        def read(self, size: int | None = -1) -> bytes:
            if block := super().read(size):
                return block
            raise KeyboardInterrupt

    before = shop.state()
    with pytest.raises(KeyboardInterrupt):
        shop.load(Interrupted(ITEM.encode() + b"DO '%b';\n" % (b"x" * 100_000) * 30), replace=True)
    assert shop.state() == before


@pytest.mark.parametrize(
    ("dump", "message"),
    [
        # The name of the constraint is taken.
        (f"{ITEM}CREATE TABLE t (id INT, CONSTRAINT sale_item FOREIGN KEY (id) REFERENCES item (id));", "ERROR"),
        # The key of `sale` has no index to refer to.
        ("CREATE TABLE item (id INT, stock INT);", "ERROR"),
    ],
)
def test_a_failed_swap_is_undone(shop: Shop, dump: str, message: str) -> None:
    before = shop.state()
    with pytest.raises(TrivetError, match=message) as raised:
        shop.load(dump)
    # Tables that were live for a moment are kept, and the error says so.
    if "shop__next" in str(raised.value.next_command):
        shop.server.ask("DROP DATABASE shop__next")
    assert shop.state() == before
    assert references(shop) == ["shop.sale>shop.item"]


def test_a_failure_after_the_swap_is_undone(shop: Shop) -> None:
    shop.server.ask("REVOKE CREATE VIEW ON shop.* FROM app@localhost")
    dump = f"{ITEM}CREATE FUNCTION f () RETURNS INT RETURN 1; CREATE VIEW v AS SELECT id FROM item;"
    shop.load("CREATE TABLE log (id INT PRIMARY KEY);")
    before = shop.server.dumped("shop"), shop.server.dumped("shop__previous")
    for replace in (False, True):
        with pytest.raises(RemoteError, match="CREATE VIEW command denied") as raised:
            shop.load(dump, replace=replace)
        assert (shop.server.dumped("shop"), shop.server.dumped("shop__previous")) == before
        # The shop may have written to these tables.
        assert "shop__next" in str(raised.value.next_command)
        assert shop.server.ask("SELECT id FROM shop__next.item").split() == ["1", "3"]


@pytest.mark.parametrize(("charset", "text"), [("latin1", "Grüße €"), ("cp1251", "Привет"), ("latin2", "Łódź")])
def test_a_trigger_in_another_character_set_keeps_its_text(shop: Shop, charset: str, text: str) -> None:
    table = "CREATE TABLE note (id INT PRIMARY KEY, text TEXT CHARACTER SET utf8mb4);"
    trigger = f"CREATE TRIGGER greet BEFORE INSERT ON note FOR EACH ROW SET NEW.text = '{text}';"
    shop.load(f"SET NAMES {charset};\n{table}\n{trigger}\n".encode(charset.replace("latin1", "cp1252")))
    assert shop.ask("INSERT INTO note VALUES (1, ''); SELECT HEX(text) FROM note") == [text.encode().hex().upper()]


def test_the_other_tables_stay_with_their_keys_triggers_and_views(shop: Shop) -> None:
    shop.load(ITEM)
    assert references(shop) == ["shop.sale>shop.item"]
    assert shop.ask("INSERT INTO sale VALUES (2, 3); DELETE FROM item WHERE id = 1; SELECT * FROM sold_items") == ["3"]
    assert shop.ask("SELECT id FROM log") == ["1", "2"]
    assert shop.server.ask("SELECT id FROM shop__previous.item").split() == ["1", "2"]


def test_a_table_can_refer_to_tables_that_the_dump_lacks(shop: Shop) -> None:
    shop.load(shop.server.dumped("shop", "--ignore-table=shop.item", "--ignore-table=shop.log"))
    assert references(shop) == ["shop.sale>shop.item", "shop__previous.sale>shop__previous.item"]
    assert shop.ask("INSERT INTO sale VALUES (2, 2); DELETE FROM item WHERE id = 1; SELECT * FROM sold_items") == ["2"]
    assert shop.ask("SELECT id FROM log") == ["1", "2"]


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM sale;",
        "TRUNCATE log;",
        "ALTER TABLE sale DROP item_id;",
        "CREATE TABLE IF NOT EXISTS log (id INT); INSERT INTO log VALUES (5);",
        "INSERT INTO item SELECT id + 10, 0 FROM sale;",
    ],
)
def test_a_dump_cannot_change_tables_that_it_does_not_create(shop: Shop, statement: str) -> None:
    assert_refused(shop, ITEM + statement, "line 3: the dump creates tables but also uses the table (sale|log)")


def test_a_script_runs_in_one_transaction(shop: Shop) -> None:
    rows = "LOCK TABLES item WRITE; INSERT INTO item VALUES (7, 7); UNLOCK TABLES; COMMIT;\n"
    assert_refused(shop, f"{rows}INSERT INTO item VALUES (1, 1);", "at line 2: Duplicate entry")
    assert not shop.load(f"{rows}DELETE FROM item WHERE id = 1 -- no delimiter\n").previous
    assert shop.ask("SELECT id FROM item; SELECT COUNT(*) FROM sale") == ["2", "7", "0"]
    shop.load("DELETE FROM item WHERE id = 2; BEGIN; DELETE FROM item; ROLLBACK; ALTER TABLE item ADD note TEXT;")
    assert shop.ask("SELECT id, note FROM item") == ["7", "NULL"]


def test_a_dump_of_two_databases_of_the_application_fills_both(shop: Shop) -> None:
    loaded = shop.load(f"USE shop; {ITEM} USE reports; CREATE TABLE item (id INT); INSERT INTO item VALUES (8);")
    assert loaded.previous == ["shop__previous", "reports__previous"]
    assert shop.ask("SELECT id FROM item; SELECT id FROM reports.item") == ["1", "3", "8"]


@BOTH_MODES
def test_a_trigger_can_write_to_another_database_of_the_application(shop: Shop, replace: bool) -> None:
    shop.ask("CREATE TABLE reports.added (id INT)")
    trigger = "CREATE TRIGGER t AFTER INSERT ON item FOR EACH ROW INSERT INTO {}.added VALUES (NEW.id);"
    assert_refused(shop, ITEM + trigger.format("elsewhere"), "elsewhere.added, which does not", replace=replace)
    shop.load(ITEM + trigger.format("reports"), replace=replace)
    assert shop.ask("INSERT INTO item VALUES (6, 6); SELECT id FROM reports.added") == ["6"]


def test_a_fragment_loads_with_partial_and_drops_nothing_else(shop: Shop) -> None:
    fragment = f"-- MySQL dump 10.13\n{ITEM}DROP TABLE IF EXISTS log;\nCREATE TABLE log (id"
    assert_refused(shop, fragment, "is truncated")
    assert "incomplete statement in line 5 skipped" in shop.load(fragment, partial=True).changes
    assert shop.ask("SELECT id FROM item; SELECT id FROM log") == ["1", "3", "1"]


@BOTH_MODES
def test_the_previous_database_is_restored_and_removed(shop: Shop, replace: bool) -> None:
    database, machine, original = PreviousDatabase(shop.inside, "database"), Scratch(shop.server), shop.content()
    with pytest.raises(InputError, match="no previous version"):
        database.restore()
    shop.load(f"{ITEM}CREATE TABLE new (id INT); CREATE VIEW v AS SELECT id FROM new;", replace=replace)
    loaded = shop.content()
    with pytest.raises(RemoteError):
        shop.load(f"{ITEM}nonsense;", replace=replace)
    assert previous.find(machine, "shop").tables == (("item", "log", "sale") if replace else ("item",))
    for expected in (original, loaded, original):
        database.restore()
        assert shop.content() == expected
    assert references(shop) == ["shop.sale>shop.item"]
    shop.server.ask("DROP TABLE shop__previous.new")
    with pytest.raises(InputError, match="is incomplete"):
        database.restore()
    database.remove()
    assert previous.find(machine, "shop") is None and shop.content() == original


def test_the_features_of_mysql_8_keep_their_meaning(shop: Shop) -> None:
    shop.load("""
        CREATE TABLE pill (my_row_id BIGINT NOT NULL AUTO_INCREMENT /*!80023 INVISIBLE */, version VARCHAR(9),
          PRIMARY KEY (my_row_id), UNIQUE KEY (version)) COLLATE=utf8mb4_0900_ai_ci;
        INSERT INTO pill (my_row_id, version) VALUES (1, 'a'), (2, 'a '), (3, x'f09f9880'), (4, x'f09f9881');""")
    assert shop.ask("INSERT INTO pill VALUES ('b'); SELECT COUNT(*) FROM pill") == ["5"]


def test_every_collation_of_mysql_8_has_a_translation(shop: Shop) -> None:
    languages = "bg bs cs da de_pb eo es es_trad et gl hr hu is la lt lv mn_cyrl nb nn pl ro ru sk sl sr_latn sv tr vi"
    names = [f"{language}_0900_{kind}" for language in languages.split() for kind in ("ai_ci", "as_cs")]
    names += ["0900_as_ci", "0900_bin", "ja_0900_as_cs_ks", "zh_0900_as_cs"]
    columns = ", ".join(f"c{number} CHAR(1) COLLATE utf8mb4_{name}" for number, name in enumerate(names))
    assert sum(shop.load(f"CREATE TABLE t ({columns});").changes.values()) == len(names)


TRAPS = (b"\nUSE shop;\n", b"\nDELIMITER $$\n", b"\r\n", b"\\", b"'", b'"', b"`", b";", b"-- ", b"/*", b"),(", b"\x00")
VALUES = st.lists(st.sampled_from(TRAPS) | st.binary(max_size=4), max_size=6).map(b"".join)
FRAMES = (
    (b"-- MySQL dump 10.13\n", b"-- Dump completed"),
    (b"-- Adminer 5.0.6 MariaDB 10.11 dump\n", b"-- 2026-01-05 10:00:00"),
    (b"/*\n Navicat Premium Dump SQL\n*/\n", b"SET FOREIGN_KEY_CHECKS = 1;"),
)
HARMFUL = (b"nonsense;", b"DELETE FROM shop.sale WHERE id = 0;", b"INSERT INTO t0 VALUES (0, 1, 2);", b"'")


@settings(max_examples=25)
@given(
    tables=st.lists(st.lists(VALUES, min_size=1, max_size=4), min_size=1, max_size=3),
    frame=st.sampled_from(FRAMES),
    damage=st.none() | st.floats(0, 1) | st.sampled_from(HARMFUL),
    replace=st.booleans(),
)
def test_the_live_database_is_complete_or_unchanged(member: Shop, tables, frame, damage, replace) -> None:
    member.reset(LIVE)
    dump = frame[0]
    for number, values in enumerate(tables):
        quoted = (value.replace(b"\\", b"\\\\").replace(b"'", b"''") for value in values)
        dump += b"DROP TABLE IF EXISTS t%d;\nCREATE TABLE t%d (id SERIAL, value BLOB);\n" % (number, number)
        dump += b"INSERT INTO t%d VALUES %b;\n" % (number, b",".join(b"(%d,'%b')" % row for row in enumerate(quoted)))
    dump += (damage if isinstance(damage, bytes) else b"") + b"\n" + frame[1]
    if isinstance(damage, float):
        dump = dump[: int(damage * (len(dump) - 1))]
    if damage is not None:
        assert_refused(member, dump, "old.sql", replace=replace)
        return
    member.load(dump, replace=replace)
    for number, values in enumerate(tables):
        rows = member.ask(f"SELECT CONCAT(id, ':', HEX(value)) FROM t{number} ORDER BY id")
        assert rows == [f"{row}:{value.hex().upper()}" for row, value in enumerate(values)]
    assert ("sale" in member.ask("SHOW TABLES")) is not replace
