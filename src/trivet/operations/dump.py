# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a database dump to a file or a stream."""

from __future__ import annotations

import contextlib
import gzip
import os
from collections.abc import Iterator
from pathlib import Path
from typing import IO

from trivet.errors import InputError
from trivet.node.common.atomic import PRIVATE


@contextlib.contextmanager
def open_target(target: Path | IO[bytes], *, compress: bool) -> Iterator[IO[bytes]]:
    """Yield a stream for the dump. A file is private, appears only when complete, and is compressed if named *.gz."""
    if not isinstance(target, Path):
        with _compressed(target, wanted=compress) as stream:
            yield stream
        return
    if target.exists():
        raise InputError(f"{target} already exists", "choose another file with --file")
    staged = target.with_name(f".{target.name}.part")
    try:
        handle = os.open(staged, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, PRIVATE)
        with os.fdopen(handle, "wb") as file, _compressed(file, wanted=compress or target.suffix == ".gz") as stream:
            yield stream
        staged.rename(target)
    finally:
        staged.unlink(missing_ok=True)


@contextlib.contextmanager
def _compressed(stream: IO[bytes], *, wanted: bool) -> Iterator[IO[bytes]]:
    if not wanted:
        yield stream
        return
    with gzip.GzipFile(fileobj=stream, mode="wb", filename="", compresslevel=6) as compressed:
        yield compressed  # type: ignore[misc]
