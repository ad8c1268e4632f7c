# SPDX-License-Identifier: GPL-3.0-or-later
"""Read MariaDB's slow log and the application's ``exception.log``."""

from __future__ import annotations

import logging
import os
import time
from collections.abc import Callable
from itertools import islice
from pathlib import Path
from typing import NoReturn

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance
from trivet.node.services.application.log_file import open_log
from trivet.node.services.application.logs import app_log_directories
from trivet.node.services.metrics.details import open_details
from trivet.node.services.metrics.errors import parse_errors
from trivet.node.services.metrics.statements import parse_statements
from trivet.node.specs.files import MOUNT
from trivet.node.specs.metrics import DETAILS_FILE, INTERVAL_SECONDS, SLOW_LOG

EXCEPTIONS = "exception.log"
SLOW_LOG_BYTES = 1024 * 1024
MAX_CHUNK_BYTES = 1024 * 1024
MAX_ENTRIES_PER_ROUND = 1000

log = logging.getLogger(__name__)


class Tail:
    """Follows a file from its end at the first read. If too much was appended, only the first part is returned.

    Args:
        truncate_at: Truncate the file after a read once it has this many bytes. The writer must use append mode.
    """

    def __init__(self, truncate_at: int | None = None) -> None:
        self._truncate_at = truncate_at
        self._file: tuple[Path, int] | None = None
        self._offset = 0

    def read(self, path: Path) -> str:
        """Return the new text. A symlink in the path, or anything but a regular file, is an error."""
        try:
            handle = open_log(path, os.O_RDONLY if self._truncate_at is None else os.O_RDWR)
        except FileNotFoundError:
            self._file, self._offset = (path, 0), 0
            return ""
        try:
            return self._read_chunk(handle, path, os.fstat(handle))
        finally:
            os.close(handle)

    def _read_chunk(self, handle: int, path: Path, status: os.stat_result) -> str:
        if self._file is None or self._file[0] != path:
            self._offset = status.st_size
        elif self._file[1] != status.st_ino or status.st_size < self._offset:
            self._offset = 0
        self._file = (path, status.st_ino)
        data = os.pread(handle, min(MAX_CHUNK_BYTES, status.st_size - self._offset), self._offset)
        self._offset = status.st_size
        if self._truncate_at is not None and status.st_size >= self._truncate_at:
            os.ftruncate(handle, 0)
            self._offset = 0
        return data.decode(errors="replace")


def follow(read: Callable[[], None]) -> NoReturn:
    """Read a log forever. Run this in its own thread, because the shared volume may hang."""
    last_error = ""
    while True:
        try:
            read()
        except (AgentError, OSError, ValueError) as error:
            if last_error != str(error):
                log.warning("cannot read a log: %s", last_error := str(error))
        time.sleep(INTERVAL_SECONDS)


def read_slow_log(tail: Tail) -> None:
    if entries := list(islice(parse_statements(tail.read(SLOW_LOG.default)), MAX_ENTRIES_PER_ROUND)):
        with open_details(DETAILS_FILE.default) as details:
            details.add_statements(entries)


def read_exception_log(config: NodeConfig, tail: Tail) -> None:
    """Read the active instance's exception log. Web nodes leave a shared log to the service nodes."""
    name = instance.current()
    for directory in app_log_directories(instance.load(name))[:1] if name else ():
        shared = directory.is_relative_to(config.terms[MOUNT])
        if shared and config.web_only:
            return
        if entries := list(islice(parse_errors(tail.read(directory / EXCEPTIONS)), MAX_ENTRIES_PER_ROUND)):
            with open_details(DETAILS_FILE.default) as details:
                for item in entries:
                    details.add_error(item, time.time(), shared=shared)
