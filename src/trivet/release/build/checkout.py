# SPDX-License-Identifier: GPL-3.0-or-later
"""The directory into which a commit is checked out. One is kept, so that the next checkout writes only what differs."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from trivet.containers.locks import try_lock
from trivet.containers.shell import remove_directory


class Checkout:
    """A work tree and its Git index."""

    def __init__(self, directory: Path) -> None:
        directory = directory.absolute()
        self.files, self.index, self._stamp = directory / "tree", directory / "index", directory / "stamp"

    @contextmanager
    def updating(self, conversions: str) -> Iterator[None]:
        """Prepare for an update by Git. It starts from nothing if the last one failed or had other ``conversions``.

        Args:
            conversions: Identifies the settings with which Git converts content, since it rewrites no file for them.
        """
        if not self._stamp.exists() or self._stamp.read_text(encoding="utf-8") != conversions:
            remove_directory(self.files)
            self.index.unlink(missing_ok=True)
        self._stamp.unlink(missing_ok=True)
        self.index.with_suffix(".lock").unlink(missing_ok=True)
        self.files.mkdir(exist_ok=True)
        yield
        self._stamp.write_text(conversions, encoding="utf-8")


@contextmanager
def locked_checkout(kept: Path | None) -> Iterator[Checkout]:
    """Yield the checkout in ``kept``, or a temporary one if that is in use or not writable."""
    lock = None
    if kept is not None:
        with suppress(OSError):
            kept.mkdir(mode=0o700, parents=True, exist_ok=True)
            lock = try_lock(kept / "lock")
    if kept is None or lock is None:
        with tempfile.TemporaryDirectory(prefix="trivet-commit-") as scratch:
            yield Checkout(Path(scratch))
        return
    try:
        yield Checkout(kept)
    finally:
        os.close(lock)
