# SPDX-License-Identifier: GPL-3.0-or-later
"""Read MariaDB's slow log and the application's ``exception.log``."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from itertools import islice
from typing import NoReturn

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance
from trivet.node.services.application.logs import app_log_directories
from trivet.node.services.metrics.details import open_details
from trivet.node.services.metrics.errors import parse_errors
from trivet.node.services.metrics.statements import parse_statements
from trivet.node.services.metrics.tail import Tail
from trivet.node.specs.files import MOUNT
from trivet.node.specs.metrics import DETAILS_FILE, INTERVAL_SECONDS, SLOW_LOG

EXCEPTIONS = "exception.log"
SLOW_LOG_BYTES = 1024 * 1024
MAX_ENTRIES_PER_ROUND = 1000

log = logging.getLogger(__name__)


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


class SlowLog:
    def __init__(self) -> None:
        self._tail = Tail(SLOW_LOG_BYTES)

    def read(self) -> None:
        if entries := list(islice(parse_statements(self._tail.read(SLOW_LOG.default)), MAX_ENTRIES_PER_ROUND)):
            with open_details(DETAILS_FILE.default) as details:
                details.add_statements(entries)


class ExceptionLog:
    """The active instance's exception log. Web nodes leave a shared log to the service nodes."""

    def __init__(self, config: NodeConfig) -> None:
        self._config = config
        self._tail = Tail()

    def read(self) -> None:
        name = instance.current()
        for directory in app_log_directories(instance.load(name))[:1] if name else ():
            shared = directory.is_relative_to(self._config.terms[MOUNT])
            if shared and self._config.web_only:
                return
            if entries := list(islice(parse_errors(self._tail.read(directory / EXCEPTIONS)), MAX_ENTRIES_PER_ROUND)):
                with open_details(DETAILS_FILE.default) as details:
                    for item in entries:
                        details.add_error(item, time.time(), shared=shared)
