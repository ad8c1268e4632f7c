# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks into a restored backup: is everything there that its manifest says?

Runs in a container that is thrown away: ``python3 agent.pyz`` is not there, so it has an entry of its own.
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
from trivet.node.services.backup.catalogue import Backup, Files, backup_of
from trivet.node.services.backup.restored import Restored
from trivet.node.services.backup.rows import lines
from trivet.node.services.database.tables import WITH_ROWS

SHOWN = 10
"""Of many problems of a kind, so many are told."""
FOLDER = Path("/var/lib/restored")
SMALL_BYTES = 256 * 2**10
KEPT_BYTES = 256 * 2**20
"""Of small files so much is written at most."""


def database(backup: Backup, stream: IO[bytes], folder: Path = FOLDER) -> dict[str, Any]:
    """Restore a database from a stream, and look into it.

    Returns:
        ``seconds`` until it answered, and ``problems`` in words.
    """
    began = time.monotonic()
    server = Restored(folder)
    try:
        server.fill(stream)
        server.prepare()
        with server.running():
            seconds = round(time.monotonic() - began, 1)
            problems = [*_damaged(server), *different(backup.database.counts, server.rows())]
    except AgentError as problem:
        return {"seconds": round(time.monotonic() - began, 1), "problems": [str(problem)]}
    return {"seconds": seconds, "problems": problems}


def _damaged(server: Restored) -> Iterator[str]:
    """What MariaDB finds wrong with a table."""
    tables = server.ask(
        "SELECT CONCAT('`', REPLACE(TABLE_SCHEMA, '`', '``'), '`.`', REPLACE(TABLE_NAME, '`', '``'), '`')"
        f" FROM information_schema.TABLES WHERE {WITH_ROWS}"
        " AND TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema')"
    )
    for table in lines(tables):
        for line in server.ask(f"CHECK TABLE {table}").splitlines():
            _name, _verb, kind, words = line.split("\t", 3)
            if kind == "error" or (kind == "status" and words != "OK"):
                yield f"{table}: {words}"


def different(noted: Mapping[str, int], there: Mapping[str, int]) -> list[str]:
    """Tables that do not have the rows that they should have, in words."""
    wrong = [
        f"{name}: {there.get(name, 'no table')} instead of {number} rows"
        for name, number in sorted(noted.items())
        if there.get(name) != number
    ]
    more = [f"and {len(wrong) - SHOWN} tables more"] if len(wrong) > SHOWN else []
    return [*wrong[:SHOWN], *more]


def files(noted: Files, stream: IO[bytes], kept: Callable[[Path, int], bool] | None = None) -> dict[str, Any]:
    """Read an archive of the shared files to its end, and compare the checksums of the sample.

    Args:
        kept: whether a file of a size is written to its place on this machine.
    """
    began, number, missing, problems = time.monotonic(), 0, dict(noted.sample), []
    with tarfile.open(fileobj=stream, mode="r|") as archive:
        for member in archive:
            if not member.isfile():
                continue
            number += 1
            path = f"/{member.name.lstrip('/')}"
            wanted = missing.pop(path, None)
            keep = kept is not None and kept(Path(path), member.size)
            if not keep and wanted is None:
                continue
            digest = _digest(archive.extractfile(member), Path(path) if keep else None)
            if wanted is not None and digest != wanted:
                problems.append(f"{member.name} has another content")
    problems += [f"{path} is missing" for path in sorted(missing)]
    if number != noted.number:
        problems.append(f"{number} instead of {noted.number} files")
    return {"seconds": round(time.monotonic() - began, 1), "problems": problems[:SHOWN]}


def _digest(stream: IO[bytes] | None, copy: Path | None) -> str:
    assert stream is not None
    summed = hashlib.sha256()
    if copy is not None:
        copy.parent.mkdir(parents=True, exist_ok=True)
    with copy.open("wb") if copy is not None else contextlib.nullcontext() as target:
        while block := stream.read(2**20):
            summed.update(block)
            if target is not None:
                target.write(block)
    return summed.hexdigest()


def _for_page(backup: Backup) -> Callable[[Path, int], bool]:
    """Whether the application may need a file to answer: its release, and small ones such as its settings."""
    room = KEPT_BYTES

    def kept(path: Path, size: int) -> bool:
        nonlocal room
        small = size <= SMALL_BYTES and size <= room
        room -= size if small else 0
        return small or page.wanted(path, Path(backup.files.root), backup)

    return kept


def main(part: str, manifest: Path) -> None:
    """Examine what comes on standard input, and then the application that is made of it; the answer is JSON."""
    backup = backup_of(json.loads(manifest.read_text(encoding="utf-8")))
    parts = {
        "database": lambda: database(backup, sys.stdin.buffer),
        "files": lambda: files(backup.files, sys.stdin.buffer, _for_page(backup)),
        "page": lambda: page.ask(backup, Restored(FOLDER)),
    }
    sys.stdout.write(json.dumps(parts[part]()) + "\n")
