# SPDX-License-Identifier: GPL-3.0-or-later
"""The recorder of a machine: a round of samples for every store, and the alert rules. Unit ``trivet-metrics``.

It sends, and no store comes to fetch. So a web node needs no entry anywhere, all stores have the same samples, and one
that was away gets what it has missed.
"""

from __future__ import annotations

import contextlib
import json
import threading
import time
import zlib
from collections.abc import Callable, Collection
from dataclasses import asdict
from functools import partial
from typing import NoReturn

from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.metrics import logs
from trivet.node.services.metrics.alert_rules import ALERT_RULES, CHANGING, advanced, reason_of
from trivet.node.services.metrics.collect import last_round
from trivet.node.services.metrics.details import opened
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.services.metrics.readings import in_flight, readings
from trivet.node.services.metrics.receiver import Receiver
from trivet.node.services.metrics.samples import Sample, text_of
from trivet.node.services.metrics.settings import Settings
from trivet.node.services.metrics.spans import Exporter
from trivet.node.services.metrics.store import Store
from trivet.node.specs.metrics import DETAILS_FILE, INTERVAL_SECONDS, STATE_FILE

LOOK_SECONDS = 1.5
"""Between two looks at the requests in flight; a part of a round."""
RULES_SECONDS = 30
REVIEW_SECONDS = 1800
VISIBLE_SECONDS = 5
"""A store takes so long to show what it was sent."""
GZIP = 31


def matching(store: Store, muted: Collection[str], moment: float) -> dict[str, str] | None:
    """The reasons of the alert rules that match, by name; None during a change.

    Raises:
        AgentError: the store does not say.
    """
    if store.values(CHANGING, moment):
        return None
    found = {rule: store.values(rule.query, moment) for rule in ALERT_RULES if rule.name not in muted}
    return {rule.name: "; ".join(reason_of(rule, *one) for one in series) for rule, series in found.items() if series}


class Recorder:
    """Records until systemd says stop."""

    def __init__(self, config: NodeConfig, settings: Settings) -> None:
        self._config = config
        self._settings = settings
        self._stores = {member.name: Store(member.address, settings.password, 5.0) for member in config.members}
        self._receiver = Receiver(settings.slow_seconds)
        self._exporter = Exporter(settings.otlp_url, settings.otlp_headers, config.label, config.name)
        # A restart must not end an incident.
        self._matches = last_round().matches
        self._rules_error: str | None = None

    def run(self) -> NoReturn:
        """Make a round whenever the clock shows a multiple of the interval.

        Raises:
            AgentError: a thread has ended.
        """
        threads = [threading.Thread(target=work, daemon=True) for work in self._beside()]
        for thread in threads:
            thread.start()
        self._write(None)
        while all(thread.is_alive() for thread in threads):
            moment = (int(time.time()) // INTERVAL_SECONDS + 1) * INTERVAL_SECONDS
            self._round(moment, self._looks(moment))
        raise AgentError("a thread of the recorder has ended")

    def _beside(self) -> list[Callable[[], NoReturn]]:
        readers = [logs.ExceptionLog(self._config).read, *(() if self._config.web_only else (logs.SlowLog().read,))]
        return [self._receiver.serve, self._exporter.serve, *(partial(logs.follow, read) for read in readers)]

    def _looks(self, moment: int) -> list[int]:
        """The requests in flight until a moment. A clock that is set back ends the wait."""
        seen = []
        while 0 < (left := moment - time.time()) <= INTERVAL_SECONDS:
            time.sleep(min(left, LOOK_SECONDS))
            if (kept := self._receiver.write()) and self._settings.otlp_url:
                self._exporter.offer(kept)
            if not self._config.web_only and (count := in_flight()) is not None:
                seen.append(count)
        return seen

    def _round(self, moment: int, flying: list[int]) -> None:
        review = moment % REVIEW_SECONDS == 0
        zeros, counted = self._receiver.round(review=review)
        samples = [*counted, *readings(self._config), Sample("workers", self._settings.workers)]
        if flying:
            samples.append(Sample("requests_in_flight", sum(flying) / len(flying)))
        common = {"job": "trivet", "environment": self._config.label, "instance": self._config.name}
        text = text_of(zeros, common, moment - INTERVAL_SECONDS + 1) + text_of(samples, common, moment)
        errors = self._send(zlib.compress(text.encode(), 1, GZIP))
        own = self._stores.get(self._config.name)
        if own and moment % RULES_SECONDS == 0:
            self._apply_rules(own, moment)
        lost = len(errors) == len(self._stores)
        self._write(errors.get(self._config.name) or ("; ".join(errors.values()) if lost else self._rules_error))
        if review:
            with contextlib.suppress(AgentError), opened(DETAILS_FILE.default) as details:
                details.prune(moment)

    def _apply_rules(self, store: Store, moment: int) -> None:
        try:
            reasons, self._rules_error = matching(store, self._settings.muted, moment - VISIBLE_SECONDS), None
        except AgentError as problem:
            reasons, self._rules_error = None, f"no alert rule is applied: {problem}"
        self._matches = advanced(self._matches, reasons, moment)

    def _send(self, compressed: bytes) -> dict[str, str]:
        errors = {}
        for name, store in self._stores.items():
            try:
                store.send(compressed)
            except AgentError as problem:
                errors[name] = str(problem)
        return errors

    def _write(self, store_error: str | None) -> None:
        facts = MetricsFacts(
            at=time.time(), store_error=store_error, export_error=self._exporter.error, matches=self._matches
        )
        replace_file(STATE_FILE.default, json.dumps(asdict(facts)), sync=False)
