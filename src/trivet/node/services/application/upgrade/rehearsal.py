# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs statements on copies of their tables, in a server that is thrown away: what each does, and how long it takes."""

from __future__ import annotations

import contextlib
import math
import shutil
import subprocess
import time
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.common.sql import identifier
from trivet.node.services.application import hooks
from trivet.node.services.application.sql import Database, script
from trivet.node.services.application.upgrade.effect import Effect, effect_of
from trivet.node.services.application.upgrade.pending import Statement

SAMPLE_ROWS, SAMPLE_BYTES = 50_000, 32 * 2**20
"""Of a table at most. The time for all of its rows is reckoned from these."""
START_SECONDS = 60.0
POLL_SECONDS = 0.1
COPY = "copy"
INSTANT = ", ALGORITHM=INSTANT"
"""Has the server refuse what would read the rows."""
SERVER = (
    *("--skip-networking", "--skip-grant-tables", "--character-set-server=utf8mb4", "--max-allowed-packet=1G"),
    *("--skip-ssl", "--skip-log-bin"),
    *("--loose-character-set-collations=", "--innodb-buffer-pool-size=128M", "--innodb-log-file-size=32M"),
    *("--innodb-flush-log-at-trx-commit=0", "--skip-innodb-doublewrite", "--innodb-undo-tablespaces=0"),
)
SIZES = (
    "SELECT TABLE_NAME, IFNULL(TABLE_ROWS, 0), IFNULL(AVG_ROW_LENGTH, 0) FROM information_schema.TABLES"
    " WHERE TABLE_SCHEMA = DATABASE()"
)


@dataclass(frozen=True)
class Rehearsed:
    """A statement that changes something.

    Attributes:
        statement: as it was run.
        seconds: that it is expected to take on the table itself.
    """

    statement: Statement
    effect: Effect
    seconds: float


def rehearse(statements: Sequence[Statement], live: Database, folder: Path) -> list[Rehearsed]:
    """Those of the statements that change something, in their order. The database itself is only read.

    Args:
        folder: for the server; it is gone afterwards.

    Raises:
        AgentError: a statement fails, or there is no copy to be had.
    """
    if not statements:
        return []
    rows = (line.split("\t") for line in live.ask(SIZES).split("\n") if line)
    sizes = {name: (int(count), int(width)) for name, count, width in rows}
    with _server(folder, live.user) as copy:
        # Empty tables tell what a statement does. Rows are copied for those alone whose time depends on them.
        _copy_empty(statements, sizes, live, copy)
        statements = _with_net_effect(statements, copy)
        _copy_empty(statements, sizes, live, copy)
        done = [one for item in statements if (one := _tried(item, copy)) is not None]
        slow = {one.statement.table for one in done if _reads_rows(one.statement)} & sizes.keys()
        factors = {table: _sample(table, *sizes[table], live, copy) for table in sorted(slow)}
        return [
            _scaled(one, factors[one.statement.table], copy) if one.statement.table in slow else one for one in done
        ]


def _copy_empty(statements: Sequence[Statement], existing: Collection[str], live: Database, copy: Database) -> None:
    """Give the copy the statements' tables as the live database has them, without rows."""
    if new := {item.table for item in statements}.difference(existing):
        copy.ask(script([f"DROP TABLE IF EXISTS {', '.join(map(identifier, sorted(new)))}"]))
    if tables := sorted({item.table for item in statements}.intersection(existing)):
        copy.ask(live.dump(tables, "--no-data"))


def _with_net_effect(statements: Sequence[Statement], copy: Database) -> Sequence[Statement]:
    """The statements of the tables that differ after all of them have run.

    On a MariaDB that it does not know, Magento takes every nullable column for changed. It drops the column's foreign
    keys, and adds them again in a later statement.
    """
    tables = {item.table for item in statements}
    before = _definitions(tables, copy)
    try:
        copy.ask(script([item.text for item in statements]))
    except AgentError:
        # Running them one by one names the table.
        return statements
    after = _definitions(tables, copy)
    changed = {table for table in tables if effect_of(table, before.get(table, ""), after.get(table, ""))}
    return [item for item in statements if item.table in changed]


def _tried(statement: Statement, copy: Database) -> Rehearsed | None:
    before = _definition(statement.table, copy)
    statement, seconds = _quickest(statement, copy)
    effect = effect_of(statement.table, before, _definition(statement.table, copy))
    return Rehearsed(statement, effect, seconds) if effect else None


def _quickest(statement: Statement, copy: Database) -> tuple[Statement, float]:
    if _reads_rows(statement):
        with contextlib.suppress(AgentError):
            instant = Statement(statement.table, statement.text + INSTANT)
            return instant, _timed(instant, copy)
    return statement, _timed(statement, copy)


def _reads_rows(statement: Statement) -> bool:
    return statement.text.startswith("ALTER ") and not statement.text.endswith(INSTANT)


def _scaled(one: Rehearsed, factor: float, copy: Database) -> Rehearsed:
    seconds = _timed(one.statement, copy)
    return Rehearsed(one.statement, one.effect, seconds * factor if _reads_rows(one.statement) else seconds)


def _sample(table: str, rows: int, width: int, live: Database, copy: Database) -> float:
    """Have the table as it is, with its first rows; how many times longer all of them take."""
    most = max(2, min(SAMPLE_ROWS, SAMPLE_BYTES // max(width, 1)))
    copy.ask(live.dump([table], f"--where=TRUE LIMIT {most}"))
    if int(copy.ask(f"SELECT COUNT(*) FROM {identifier(table)}")) < most:
        return 1.0
    if rows <= most:  # The server's statistics are behind.
        rows = max(most, int(live.ask(f"SELECT COUNT(*) FROM {identifier(table)}")))
    # Keys are made by sorting.
    return rows * math.log(rows) / (most * math.log(most))


def _timed(statement: Statement, copy: Database) -> float:
    taken = "SELECT TIMESTAMPDIFF(MICROSECOND, @began, NOW(6))"
    try:
        return int(copy.ask(f"SET @began = NOW(6);\n{script([statement.text])}{taken}")) / 1e6
    except AgentError as problem:
        raise AgentError(f"the change of {statement.table} fails in a copy of it: {problem}") from problem


def _definition(table: str, copy: Database) -> str:
    return _definitions({table}, copy).get(table, "")


def _definitions(tables: Collection[str], copy: Database) -> dict[str, str]:
    """Of those that exist."""
    existing = [table for table in copy.ask("SHOW TABLES").split("\n") if table in tables]
    output = copy.ask("".join(f"SHOW CREATE TABLE {identifier(table)}; SELECT CHAR(0);" for table in existing))
    return dict(zip(existing, output.split("\0\n"), strict=False))


@contextlib.contextmanager
def _server(folder: Path, user: str) -> Iterator[Database]:
    """An empty server that nobody but an account reaches. It ends with this program, however that ends."""
    shutil.rmtree(folder, ignore_errors=True)
    (folder / COPY).mkdir(parents=True)
    folder.chmod(0o700)
    places = [f"--datadir={folder}", f"--tmpdir={folder}", f"--socket={folder}/socket", f"--pid-file={folder}/pid"]
    words = hooks.as_user(user, "--pdeathsig=KILL", "/usr/sbin/mariadbd", "--no-defaults", *places, *SERVER)
    copy = Database(COPY, user, f"[client]\nsocket={folder}/socket\ndefault-character-set=utf8mb4\nskip-ssl\n")
    with (folder / "log").open("w+", errors="replace") as log:
        for path in (folder / COPY, folder):
            shutil.chown(path, user)
        server = subprocess.Popen([*words, f"--user={user}"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            end = time.monotonic() + START_SECONDS
            while not _answers(copy):
                if server.poll() is not None or time.monotonic() > end:
                    log.seek(0)
                    raise AgentError(f"the server for a copy does not start: {'; '.join(log.read().splitlines()[-3:])}")
                time.sleep(POLL_SECONDS)
            yield copy
        finally:
            server.kill()
            server.wait()
            shutil.rmtree(folder, ignore_errors=True)


def _answers(copy: Database) -> bool:
    try:
        copy.ask("DO 0")
    except AgentError:
        return False
    return True
