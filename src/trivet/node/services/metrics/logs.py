# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads MariaDB's slow log and the application's ``exception.log``."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from itertools import islice
from typing import NoReturn

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance
from trivet.node.services.application.logs import own_folders
from trivet.node.services.metrics.details import opened
from trivet.node.services.metrics.errors import errors_in
from trivet.node.services.metrics.statements import statements_in
from trivet.node.services.metrics.tail import Tail
from trivet.node.specs.files import MOUNT
from trivet.node.specs.metrics import DETAILS_FILE, INTERVAL_SECONDS, SLOW_LOG

EXCEPTIONS = "exception.log"
SLOW_LOG_BYTES = 1024 * 1024
MOST_A_ROUND = 1000

log = logging.getLogger(__name__)


def follow(read: Callable[[], None]) -> NoReturn:
    """Read a log for ever. It needs a thread of its own: the shared volume may hang."""
    told = ""
    while True:
        try:
            read()
        except (AgentError, OSError, ValueError) as problem:
            if told != str(problem):
                log.warning("a log was not read: %s", told := str(problem))
        time.sleep(INTERVAL_SECONDS)


class SlowLog:
    """That of this node's MariaDB."""

    def __init__(self) -> None:
        self._tail = Tail(SLOW_LOG_BYTES)

    def read(self) -> None:
        """Keep its new statements."""
        if found := list(islice(statements_in(self._tail.read(SLOW_LOG.default)), MOST_A_ROUND)):
            with opened(DETAILS_FILE.default) as details:
                details.add_statements(found)


class ExceptionLog:
    """That of the instance that serves. Web nodes leave a shared one to the service nodes."""

    def __init__(self, config: NodeConfig) -> None:
        self._config = config
        self._tail = Tail()

    def read(self) -> None:
        """Count its new errors."""
        name = instance.current()
        for folder in own_folders(instance.load(name))[:1] if name else ():
            shared = folder.is_relative_to(self._config.terms[MOUNT])
            if shared and self._config.web_only:
                return
            if found := list(islice(errors_in(self._tail.read(folder / EXCEPTIONS)), MOST_A_ROUND)):
                with opened(DETAILS_FILE.default) as details:
                    for item in found:
                        details.add_error(item, time.time(), shared=shared)
