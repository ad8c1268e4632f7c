# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent integrity`` commands: notice signs of a break-in, and too many payment attempts.

Every service node has a timer. In each period, the first node that gets the lock does the work.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any

from trivet.node.agent import lease, outbox
from trivet.node.agent.alerts import build_alert, parse_alerts
from trivet.node.agent.events import EVENTS_DIRECTORY, EventJournal
from trivet.node.agent.receivers import Alert
from trivet.node.agent.repair import IncidentEvent, Notice
from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group
from trivet.node.common.errors import AgentError
from trivet.node.common.symptom import Symptom
from trivet.node.health import formats
from trivet.node.health.cluster import format_utc
from trivet.node.health.config import NodeConfig
from trivet.node.health.facts import LeaseMode
from trivet.node.services.application.instance import Instance, active_instance
from trivet.node.services.application.releases import Store
from trivet.node.services.guard import baseline, proxy, watched_files, watched_tables
from trivet.node.services.guard.baseline import Baseline, printable
from trivet.node.services.guard.payments import WINDOW_SECONDS, Payments
from trivet.node.services.guard.rule_set import PAYMENT
from trivet.node.services.proxy.haproxy import Runtime
from trivet.node.specs.files import BRICK, MOUNT
from trivet.node.specs.host import HEAL_FILE

PERIOD_SECONDS = 300
"""The period of ``trivet-integrity.timer``."""
OVERDUE_SECONDS = 3 * PERIOD_SECONDS
MAX_SINGLE_ALERTS = 10
"""More changes in one check, as after a database load, raise one alert together."""
SERVICE, FILES = "guard", "files"
Change = Mapping[str, Any]


def add_commands(subparsers: Subparsers) -> None:
    add = partial(add_command, add_group(subparsers, "integrity", "notice new administrators, triggers and scripts"))
    check = add("check", run_check, "compare with the baseline, count the payment attempts, and send alerts")
    check.add_argument("--if-due", action="store_true", help="skip what a node has done in this period")
    add("list", run_list, "list the changes that nobody has accepted")
    accept = add("accept", run_accept, "remove changes from the list, and report unknown IDs")
    accept.add_argument("ids", nargs="*", metavar="ID")
    accept.add_argument("--all", action="store_true")


def _directory(config: NodeConfig) -> Path:
    (store := Store(config)).ready()
    return store.directory


def _record(config: NodeConfig, kind: str, **values: Any) -> None:
    # A full disk must not prevent an alert.
    with contextlib.suppress(OSError):
        EventJournal(EVENTS_DIRECTORY).append(config.name, kind, service=SERVICE, **values)


class Check:
    """One run. It updates the baseline, and queues its alerts there."""

    def __init__(self, config: NodeConfig, state: Baseline, now: float) -> None:
        self._config, self._state, self._now = config, state, now

    def count_payments(self, limit: int) -> None:
        counts = {}
        try:
            for member in self._config.members:
                if found := proxy.counts(Runtime(), member.node_id).get(PAYMENT):
                    counts[member.name] = found.requests
        except AgentError:
            return  # HAProxy is down here, so the next node counts.
        payments = Payments(**formats.known_keys(Payments, self._state.payments)).after(counts, self._now)
        is_high = 0 < limit < payments.total
        if is_high != payments.is_alerting:
            reason = f"{payments.total} payment attempts in {WINDOW_SECONDS / 60:.0f} minutes; the threshold is {limit}"
            self._alert(PAYMENT, "attempts", reason, "top", is_resolved=not is_high)
        self._state.payments = asdict(replace(payments, is_alerting=is_high))

    def compare(self, active: Instance, ignored: Sequence[str]) -> None:
        self._state.errors = []
        self._report([*self._compare_tables(active), *self._compare_files(active, ignored)])
        self._state.checked = self._now
        self._report_errors()

    def _compare_tables(self, active: Instance) -> list[Change]:
        state = self._state
        changes: list[Change] = []
        for database in watched_tables.databases_of(active):
            source = f"database {database.name}"
            try:
                items = watched_tables.scan(database)
            except AgentError as error:
                state.errors.append(f"cannot check the {source}: {printable(str(error))}")
                continue
            if items is not None:
                changes += state.compare(source, items, self._now, is_first=source not in state.seen)
                state.forget(source, state.seen[source].keys() - items.keys())
        return changes

    def _compare_files(self, active: Instance, ignored: Sequence[str]) -> Sequence[Change]:
        state, terms = self._state, self._config.terms
        mounts = watched_files.Mounts.of(active, terms[MOUNT], terms[BRICK], ignored)
        items, cursor = mounts.scan(state.cursor)
        seen = state.seen.setdefault(FILES, {})
        state.forget(FILES, mounts.removed(seen.keys() - items.keys(), state.cursor, cursor))
        if excess := [path for path in items if path not in seen][max(0, watched_files.MAX_FILES - len(seen)) :]:
            state.errors.append(
                f"cannot check more than {watched_files.MAX_FILES} script files, such as {printable(excess[0])}:"
                " remove them, or add their folder to agent_integrity_ignored"
            )
            for path in excess:
                del items[path]
        changes = state.compare(FILES, items, self._now, is_first=not state.scanned)
        state.cursor, state.scanned = cursor, state.scanned if cursor else self._now
        return changes

    def _report(self, changes: Sequence[Change]) -> None:
        if len(changes) <= MAX_SINGLE_ALERTS:
            for change in changes:
                self._alert("integrity", change["id"], change["description"], "changes")
            return
        kinds = ", ".join(f"{kind}: {count}" for kind, count in Counter(item["kind"] for item in changes).items())
        examples = "; ".join(item["description"] for item in changes[:3])
        self._alert("integrity", changes[0]["id"], f"{len(changes)} changes ({kinds}), such as {examples}", "changes")

    def _report_errors(self) -> None:
        state = self._state
        state.failing_since = (state.failing_since or self._now) if state.errors else 0.0
        is_failing = bool(state.errors) and self._now - state.failing_since >= OVERDUE_SECONDS
        if is_failing != state.is_failure_reported:
            reason = "; ".join(state.errors) or "the integrity check works again"
            self._alert("integrity", "incomplete", reason, "changes", is_resolved=not is_failing)
        state.is_failure_reported = is_failing

    def _alert(self, subject: str, problem: str, reason: str, command: str, *, is_resolved: bool = False) -> None:
        config, news = self._config, IncidentEvent.RESOLVED if is_resolved else IncidentEvent.NOTICED
        symptom = Symptom(
            service=SERVICE,
            subject=subject,
            problem=problem,
            reason=reason,
            looks=1,
            cluster_wide=True,
            next_command=f"trivet guard {command} {config.label}",
        )
        alert = build_alert(config.environment, config.name, Notice(news, symptom, 0.0, 0, alert=True))
        self._state.alerts.append({"at": self._now, "alert": alert})
        _record(config, str(news), reason=reason, next_command=symptom.next_command, attempts=0)


def run_check(args: argparse.Namespace, config: Config) -> Response:
    node = NodeConfig.from_mapping(config)
    directory, settings = _directory(node), json.loads(HEAL_FILE.default.read_text(encoding="utf-8"))

    def is_due(last: float) -> bool:
        return not args.if_due or last // PERIOD_SECONDS != now // PERIOD_SECONDS

    def record_failure(alert: Alert, error: str) -> None:
        _record(node, "alert failed", text=error, incident=alert["incident"])

    with contextlib.suppress(BlockingIOError), baseline.locked(directory, wait=not args.if_due) as state:
        check = Check(node, state, now := time.time())
        counts = is_due(state.payments.get("at", 0.0))
        # After an error the next node tries too. A load or a restore is compared once, when it has ended.
        compares = (is_due(state.checked) or bool(state.errors)) and not (args.if_due and _is_change_running())
        if counts:
            check.count_payments(int(settings.get("payment_alert_attempts", 0)))
        if compares and (active := active_instance()):
            check.compare(active, settings.get("integrity_ignored", ()))
        if counts or compares:
            baseline.save(directory, state)
        if state.alerts:
            state.alerts = outbox.deliver(state.alerts, parse_alerts(settings), now, record_failure)
            baseline.save(directory, state)
        return {} if args.if_due else _listing(state)
    return {}


def _is_change_running() -> bool:
    vote = lease.vote()
    return vote is not None and vote.get("mode") != LeaseMode.REPAIR


def run_list(_args: argparse.Namespace, config: Config) -> Response:
    return _listing(baseline.load(_directory(NodeConfig.from_mapping(config))))


def _listing(state: Baseline) -> Response:
    """``problems`` has the reasons why the list may be incomplete."""
    problems = list(state.errors)
    if not state.checked:
        problems.append("no check has run yet; the first follows within five minutes of a deploy")
    elif time.time() - state.checked > OVERDUE_SECONDS:
        problems.append(f"no check has run since {format_utc(state.checked)}")
    if state.cursor:
        last = f"; the previous one ended at {format_utc(state.scanned)}" if state.scanned else ""
        problems.append(f"the scan of the mounts is incomplete, and continues after {printable(state.cursor)}{last}")
    if state.omitted:
        problems.append(f"{state.omitted} earlier changes are not listed")
    return {"checked": state.checked or None, "changes": list(state.changes.values()), "problems": problems}


def run_accept(args: argparse.Namespace, config: Config) -> Response:
    """If an ID is ``unknown``, nothing is accepted."""
    directory = _directory(node := NodeConfig.from_mapping(config))
    with baseline.locked(directory) as state:
        if unknown := [name for name in args.ids if name not in state.changes]:
            return {"accepted": [], "unknown": unknown}
        accepted = [state.changes.pop(name) for name in dict.fromkeys(state.changes if args.all else args.ids)]
        state.omitted = 0 if args.all else state.omitted
        baseline.save(directory, state)
    if accepted:
        what = accepted[0]["description"] if len(accepted) == 1 else f"{len(accepted)} changes"
        _record(node, "accepted", text=what)
    return {"accepted": accepted, "unknown": []}
