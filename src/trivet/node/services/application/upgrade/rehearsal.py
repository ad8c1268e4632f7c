# SPDX-License-Identifier: GPL-3.0-or-later
"""Run statements on table copies in a temporary server to determine their effects and duration."""

from __future__ import annotations

import contextlib
import math
import shutil
import subprocess
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.common.sql import identifier
from trivet.node.common.wait import attempts
from trivet.node.services.application import hooks
from trivet.node.services.application.sql import Database, script
from trivet.node.services.application.upgrade.effect import Effect, effect_of
from trivet.node.services.application.upgrade.pending import Statement

SAMPLE_ROWS, SAMPLE_BYTES = 50_000, 32 * 2**20
"""Maximum sample per table. The duration for the whole table is extrapolated from it."""
START_SECONDS = 60.0
POLL_SECONDS = 0.1
COPY = "copy"
INSTANT = ", ALGORITHM=INSTANT"
"""Makes the server reject a change that would read the rows."""
SERVER_OPTIONS = (
    *("--skip-networking", "--skip-grant-tables", "--character-set-server=utf8mb4", "--max-allowed-packet=1G"),
    *("--skip-ssl", "--skip-log-bin"),
    *("--loose-character-set-collations=", "--innodb-buffer-pool-size=128M", "--innodb-log-file-size=32M"),
    *("--innodb-flush-log-at-trx-commit=0", "--skip-innodb-doublewrite", "--innodb-undo-tablespaces=0"),
)
SIZES_QUERY = (
    "SELECT TABLE_NAME, IFNULL(TABLE_ROWS, 0), IFNULL(AVG_ROW_LENGTH, 0) FROM information_schema.TABLES"
    " WHERE TABLE_SCHEMA = DATABASE()"
)


@dataclass(frozen=True)
class Rehearsed:
    """A statement that has an effect.

    Attributes:
        statement: The form in which it was run.
        seconds: Estimated duration on the live table.
    """

    statement: Statement
    effect: Effect
    seconds: float


def rehearse(statements: Sequence[Statement], live: Database, directory: Path) -> list[Rehearsed]:
    """Return the statements that have an effect, in order. The live database is only read.

    Args:
        directory: Data directory for the temporary server; removed afterwards.
    """
    if not statements:
        return []
    rows = (line.split("\t") for line in live.ask(SIZES_QUERY).split("\n") if line)
    sizes = {name: (int(count), int(width)) for name, count, width in rows}
    with _server(directory, live.user) as copy:
        # Empty tables are enough to see a statement's effect. Copy rows only if the duration depends on them.
        _copy_empty(statements, sizes, live, copy)
        statements = _with_net_effect(statements, copy)
        _copy_empty(statements, sizes, live, copy)
        changes = [change for item in statements if (change := _try_statement(item, copy)) is not None]
        slow = {change.statement.table for change in changes if _reads_rows(change.statement)} & sizes.keys()
        factors = {table: _sample(table, *sizes[table], live, copy) for table in sorted(slow)}
        return [
            _estimate(change, factors[change.statement.table], copy) if change.statement.table in slow else change
            for change in changes
        ]


def _copy_empty(statements: Sequence[Statement], existing: Collection[str], live: Database, copy: Database) -> None:
    """Copy the definitions of the statements' tables from the live database, without rows."""
    if new := {item.table for item in statements}.difference(existing):
        copy.ask(script([f"DROP TABLE IF EXISTS {', '.join(map(identifier, sorted(new)))}"]))
    if tables := sorted({item.table for item in statements}.intersection(existing)):
        copy.ask(live.dump(tables, "--no-data"))


def _with_net_effect(statements: Sequence[Statement], copy: Database) -> Sequence[Statement]:
    """Return the statements for tables that differ after all statements have run.

    On a MariaDB version that it does not know, Magento treats every nullable column as changed. It drops the column's
    foreign keys and adds them again in a later statement.
    """
    tables = {item.table for item in statements}
    before = _definitions(tables, copy)
    try:
        copy.ask(script([item.text for item in statements]))
    except AgentError:
        # The caller runs them one at a time, which identifies the failing table.
        return statements
    after = _definitions(tables, copy)
    changed = {table for table in tables if effect_of(table, before.get(table, ""), after.get(table, ""))}
    return [item for item in statements if item.table in changed]


def _try_statement(statement: Statement, copy: Database) -> Rehearsed | None:
    before = _definition(statement.table, copy)
    statement, seconds = _run_fastest_form(statement, copy)
    effect = effect_of(statement.table, before, _definition(statement.table, copy))
    return Rehearsed(statement, effect, seconds) if effect else None


def _run_fastest_form(statement: Statement, copy: Database) -> tuple[Statement, float]:
    if _reads_rows(statement):
        with contextlib.suppress(AgentError):
            instant = Statement(statement.table, statement.text + INSTANT)
            return instant, _time_statement(instant, copy)
    return statement, _time_statement(statement, copy)


def _reads_rows(statement: Statement) -> bool:
    return statement.text.startswith("ALTER ") and not statement.text.endswith(INSTANT)


def _estimate(change: Rehearsed, factor: float, copy: Database) -> Rehearsed:
    seconds = _time_statement(change.statement, copy)
    return replace(change, seconds=seconds * factor if _reads_rows(change.statement) else seconds)


def _sample(table: str, rows: int, width: int, live: Database, copy: Database) -> float:
    """Copy a table with a sample of its rows. Return the factor that scales a duration to the whole table."""
    limit = max(2, min(SAMPLE_ROWS, SAMPLE_BYTES // max(width, 1)))
    copy.ask(live.dump([table], f"--where=TRUE LIMIT {limit}"))
    if int(copy.ask(f"SELECT COUNT(*) FROM {identifier(table)}")) < limit:
        return 1.0
    if rows <= limit:  # The server's statistics are stale.
        rows = max(limit, int(live.ask(f"SELECT COUNT(*) FROM {identifier(table)}")))
    # Building an index is a sort: O(n log n).
    return rows * math.log(rows) / (limit * math.log(limit))


def _time_statement(statement: Statement, copy: Database) -> float:
    elapsed_query = "SELECT TIMESTAMPDIFF(MICROSECOND, @began, NOW(6))"
    try:
        return int(copy.ask(f"SET @began = NOW(6);\n{script([statement.text])}{elapsed_query}")) / 1e6
    except AgentError as error:
        raise AgentError(f"the change to {statement.table} failed on a test copy: {error}") from error


def _definition(table: str, copy: Database) -> str:
    return _definitions({table}, copy).get(table, "")


def _definitions(tables: Collection[str], copy: Database) -> dict[str, str]:
    existing = [table for table in copy.ask("SHOW TABLES").split("\n") if table in tables]
    output = copy.ask("".join(f"SHOW CREATE TABLE {identifier(table)}; SELECT CHAR(0);" for table in existing))
    return dict(zip(existing, output.split("\0\n"), strict=False))


@contextlib.contextmanager
def _server(directory: Path, user: str) -> Iterator[Database]:
    """Run an empty server that only ``user`` can reach. It is killed when this process exits for any reason."""
    shutil.rmtree(directory, ignore_errors=True)
    (directory / COPY).mkdir(parents=True)
    directory.chmod(0o700)
    path_options = [
        f"--datadir={directory}",
        f"--tmpdir={directory}",
        f"--socket={directory}/socket",
        f"--pid-file={directory}/pid",
    ]
    argv = hooks.as_user(
        user, "--pdeathsig=KILL", "/usr/sbin/mariadbd", "--no-defaults", *path_options, *SERVER_OPTIONS
    )
    copy = Database(COPY, user, f"[client]\nsocket={directory}/socket\ndefault-character-set=utf8mb4\nskip-ssl\n")
    with (directory / "log").open("w+", errors="replace") as log:
        for path in (directory / COPY, directory):
            shutil.chown(path, user)
        server = subprocess.Popen([*argv, f"--user={user}"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            if not _wait_until_ready(server, copy):
                log.seek(0)
                raise AgentError(f"the test database failed to start: {'; '.join(log.read().splitlines()[-3:])}")
            yield copy
        finally:
            server.kill()
            server.wait()
            shutil.rmtree(directory, ignore_errors=True)


def _wait_until_ready(server: subprocess.Popen[bytes], copy: Database) -> bool:
    for _ in attempts(START_SECONDS, POLL_SECONDS):
        with contextlib.suppress(AgentError):
            copy.ask("DO 0")
            return True
        if server.poll() is not None:
            break
    return False
