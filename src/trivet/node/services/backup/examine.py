# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify a restored backup against its manifest.

This runs in an ephemeral container without ``agent.pyz``, so it has its own entry point.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import sys
import tarfile
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import IO, Any

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import page
from trivet.node.services.backup.catalogue import Backup, Files, parse_manifest
from trivet.node.services.backup.restored import RestoredServer
from trivet.node.services.backup.rows import lines
from trivet.node.services.database.tables import TABLES_WITH_ROWS

MAX_PROBLEMS = 10
"""Maximum number of reported problems of one kind."""
RESTORE_DIRECTORY = Path("/var/lib/restored")
SMALL_BYTES = 256 * 2**10
MAX_EXTRACTED_BYTES = 256 * 2**20
"""Maximum total size of the small files written to disk."""


def verify_database(backup: Backup, stream: IO[bytes]) -> dict[str, Any]:
    """Restore a database from a stream and check its tables.

    Returns:
        ``seconds`` until the server responded, and a list of ``problems``.
    """
    started = time.monotonic()
    server = RestoredServer(RESTORE_DIRECTORY)
    try:
        server.fill(stream)
        server.prepare()
        with server.running():
            seconds = round(time.monotonic() - started, 1)
            problems = [*_table_errors(server), *row_count_mismatches(backup.database.counts, server.rows())]
    except AgentError as error:
        return {"seconds": round(time.monotonic() - started, 1), "problems": [str(error)]}
    return {"seconds": seconds, "problems": problems}


def _table_errors(server: RestoredServer) -> Iterator[str]:
    tables = server.ask(
        "SELECT CONCAT('`', REPLACE(TABLE_SCHEMA, '`', '``'), '`.`', REPLACE(TABLE_NAME, '`', '``'), '`')"
        f" FROM information_schema.TABLES WHERE {TABLES_WITH_ROWS}"
        " AND TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema')"
    )
    for table in lines(tables):
        for line in server.ask(f"CHECK TABLE {table}").splitlines():
            _name, _operation, kind, message = line.split("\t", 3)
            if kind == "error" or (kind == "status" and message != "OK"):
                yield f"{table}: {message}"


def row_count_mismatches(expected: Mapping[str, int], actual: Mapping[str, int]) -> list[str]:
    mismatches = [
        f"{name}: expected {number} rows, found {actual.get(name, 'no table')}"
        for name, number in sorted(expected.items())
        if actual.get(name) != number
    ]
    more = [f"and {len(mismatches) - MAX_PROBLEMS} more tables"] if len(mismatches) > MAX_PROBLEMS else []
    return [*mismatches[:MAX_PROBLEMS], *more]


def verify_files(
    expected: Files, stream: IO[bytes], should_extract: Callable[[Path, int], bool] | None = None
) -> dict[str, Any]:
    """Read an archive of the shared files, and check the file count and the sampled checksums.

    Args:
        should_extract: Returns whether to write a file to its original path, given its path and size.
    """
    started, count, missing, problems = time.monotonic(), 0, dict(expected.sample), []
    with tarfile.open(fileobj=stream, mode="r|") as archive:
        for member in archive:
            if not member.isfile():
                continue
            count += 1
            path = f"/{member.name.lstrip('/')}"
            checksum = missing.pop(path, None)
            keep = should_extract is not None and should_extract(Path(path), member.size)
            if not keep and checksum is None:
                continue
            digest = _digest(archive.extractfile(member), Path(path) if keep else None)
            if checksum is not None and digest != checksum:
                problems.append(f"{member.name} does not match its checksum")
    problems += [f"{path} is missing" for path in sorted(missing)]
    if count != expected.number:
        problems.append(f"expected {expected.number} files, found {count}")
    return {"seconds": round(time.monotonic() - started, 1), "problems": problems[:MAX_PROBLEMS]}


def _digest(stream: IO[bytes] | None, copy: Path | None) -> str:
    assert stream is not None
    digest = hashlib.sha256()
    if copy is not None:
        copy.parent.mkdir(parents=True, exist_ok=True)
    with copy.open("wb") if copy is not None else contextlib.nullcontext() as target:
        while block := stream.read(2**20):
            digest.update(block)
            if target is not None:
                target.write(block)
    return digest.hexdigest()


def _page_file_filter(backup: Backup) -> Callable[[Path, int], bool]:
    """Return a filter for the files that the application may need: its release, and small files such as settings."""
    remaining = MAX_EXTRACTED_BYTES

    def kept(path: Path, size: int) -> bool:
        nonlocal remaining
        small = size <= SMALL_BYTES and size <= remaining
        remaining -= size if small else 0
        return small or path in page.release_files(backup)

    return kept


def main(part: str, manifest: Path) -> None:
    """Verify one part of a backup and print the result as JSON. The database and files are read from standard input."""
    backup = parse_manifest(json.loads(manifest.read_text(encoding="utf-8")))
    parts = {
        "database": lambda: verify_database(backup, sys.stdin.buffer),
        "files": lambda: verify_files(backup.files, sys.stdin.buffer, _page_file_filter(backup)),
        "page": lambda: page.verify_page(backup, RestoredServer(RESTORE_DIRECTORY)),
    }
    sys.stdout.write(json.dumps(parts[part]()) + "\n")
