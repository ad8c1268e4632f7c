# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-metrics`` unit: send a round of samples to every metrics store and evaluate the alert rules.

Samples are pushed, not scraped. Web nodes therefore need no registration, all stores have the same samples, and a
store that was down receives what it missed.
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
from trivet.node.services.metrics.alert_rules import ALERT_RULES, CHANGE_QUERY, format_reason, update_matches
from trivet.node.services.metrics.collect import last_round
from trivet.node.services.metrics.details import open_details
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.services.metrics.readings import read_samples, requests_in_flight
from trivet.node.services.metrics.receiver import Receiver
from trivet.node.services.metrics.samples import Sample, format_samples
from trivet.node.services.metrics.settings import Settings
from trivet.node.services.metrics.spans import Exporter
from trivet.node.services.metrics.store import Store
from trivet.node.specs.metrics import DETAILS_FILE, INTERVAL_SECONDS, STATE_FILE

POLL_SECONDS = 1.5
"""Interval between polls of the requests in flight, several times per round."""
RULES_SECONDS = 30
REVIEW_SECONDS = 1800
VISIBLE_SECONDS = 5
"""Delay before a store returns newly sent samples."""
GZIP = 31


def matching_rules(store: Store, muted: Collection[str], timestamp: float) -> dict[str, str] | None:
    """Return the messages of the matching alert rules by name, or None during a change."""
    if store.values(CHANGE_QUERY, timestamp):
        return None
    results = {rule: store.values(rule.query, timestamp) for rule in ALERT_RULES if rule.name not in muted}
    return {
        rule.name: "; ".join(format_reason(rule, *item) for item in series)
        for rule, series in results.items()
        if series
    }


class Recorder:
    def __init__(self, config: NodeConfig, settings: Settings) -> None:
        self._config = config
        self._settings = settings
        self._stores = {member.name: Store(member.address, settings.password, 5.0) for member in config.members}
        self._receiver = Receiver(settings.slow_seconds)
        self._exporter = Exporter(settings.otlp_url, settings.otlp_headers, config.label, config.name)
        # Restore the matches, so that a restart does not resolve an alert.
        self._matches = last_round().matches
        self._rules_error: str | None = None

    def run(self) -> NoReturn:
        """Run a round at every multiple of the interval. Raises ``AgentError`` if a background thread exits."""
        threads = [threading.Thread(target=work, daemon=True) for work in self._background_tasks()]
        for thread in threads:
            thread.start()
        self._write(None)
        while all(thread.is_alive() for thread in threads):
            timestamp = (int(time.time()) // INTERVAL_SECONDS + 1) * INTERVAL_SECONDS
            self._round(timestamp, self._poll_until(timestamp))
        raise AgentError("a recorder thread exited unexpectedly")

    def _background_tasks(self) -> list[Callable[[], NoReturn]]:
        readers = [partial(logs.read_exception_log, self._config, logs.Tail())]
        if not self._config.web_only:
            readers.append(partial(logs.read_slow_log, logs.Tail(logs.SLOW_LOG_BYTES)))
        return [self._receiver.serve, self._exporter.serve, *(partial(logs.follow, read) for read in readers)]

    def _poll_until(self, timestamp: int) -> list[int]:
        """Poll the requests in flight until ``timestamp``. Stops early if the clock is set back."""
        counts = []
        while 0 < (remaining := timestamp - time.time()) <= INTERVAL_SECONDS:
            time.sleep(min(remaining, POLL_SECONDS))
            if (stored := self._receiver.write()) and self._settings.otlp_url:
                self._exporter.offer(stored)
            if not self._config.web_only and (count := requests_in_flight()) is not None:
                counts.append(count)
        return counts

    def _round(self, timestamp: int, in_flight_counts: list[int]) -> None:
        review = timestamp % REVIEW_SECONDS == 0
        zeros, counted = self._receiver.round(review=review)
        samples = [*counted, *read_samples(self._config), Sample("workers", self._settings.workers)]
        if in_flight_counts:
            samples.append(Sample("requests_in_flight", sum(in_flight_counts) / len(in_flight_counts)))
        common = {"job": "trivet", "environment": self._config.label, "instance": self._config.name}
        text = format_samples(zeros, common, timestamp - INTERVAL_SECONDS + 1) + format_samples(
            samples, common, timestamp
        )
        errors = self._send(zlib.compress(text.encode(), 1, GZIP))
        local_store = self._stores.get(self._config.name)
        if local_store and timestamp % RULES_SECONDS == 0:
            self._apply_rules(local_store, timestamp)
        all_failed = len(errors) == len(self._stores)
        self._write(errors.get(self._config.name) or ("; ".join(errors.values()) if all_failed else self._rules_error))
        if review:
            with contextlib.suppress(AgentError), open_details(DETAILS_FILE.default) as details:
                details.prune(timestamp)

    def _apply_rules(self, store: Store, timestamp: int) -> None:
        try:
            reasons, self._rules_error = matching_rules(store, self._settings.muted, timestamp - VISIBLE_SECONDS), None
        except AgentError as error:
            reasons, self._rules_error = None, f"cannot evaluate alert rules: {error}"
        self._matches = update_matches(self._matches, reasons, timestamp)

    def _send(self, compressed: bytes) -> dict[str, str]:
        errors = {}
        for name, store in self._stores.items():
            try:
                store.send(compressed)
            except AgentError as error:
                errors[name] = str(error)
        return errors

    def _write(self, store_error: str | None) -> None:
        facts = MetricsFacts(
            at=time.time(), store_error=store_error, export_error=self._exporter.error, matches=self._matches
        )
        replace_file(STATE_FILE.default, json.dumps(asdict(facts)), sync=False)
