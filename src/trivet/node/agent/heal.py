# SPDX-License-Identifier: GPL-3.0-or-later
"""``heal``: the daemon that checks this node, repairs it and records what it did (``trivet-heal.service``).

It is separate from ``serve``, which is unprivileged and must respond within milliseconds. If the healer stops, repairs
stop, and nothing else is affected.

A healthy node gets a cheap liveness check every few seconds (:mod:`trivet.node.agent.liveness`), a full health check
less often, and the GlusterFS heal report (80 % of a full check's cost) still less often. After a change of state, every
check is a full one for a while. Then the normal interval applies again, so a node that is down for days does not load
the others.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import logging
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from trivet.node.agent import actions, liveness, status_socket
from trivet.node.agent.alerts import Alerts, build_alert, parse_alerts
from trivet.node.agent.channel import PORT, Channel, UntrustedMessage, create_listener
from trivet.node.agent.events import EVENTS_DIRECTORY, EventJournal
from trivet.node.agent.lease import VoteFile
from trivet.node.agent.overload import is_only_slow
from trivet.node.agent.repair import (
    AGENT_OWNER,
    Action,
    Decision,
    Memory,
    Notice,
    Policy,
    blocks_repairs,
    decide,
    memory_from_dict,
    memory_to_dict,
    without_attempt,
)
from trivet.node.agent.systemd import notify, watchdog_seconds
from trivet.node.common.arguments import Config, Response, Subparsers, add_command
from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.common.symptom import View
from trivet.node.health import formats
from trivet.node.health.config import LEASE_FILE, PAUSE_DIRECTORY, PAUSE_FLAG, Member, NodeConfig
from trivet.node.health.external import NoAnswer
from trivet.node.health.facts import LeaseMode, NodeFacts
from trivet.node.health.parallel import run_parallel
from trivet.node.services.database import command as galera
from trivet.node.services.database.election import MemberReport, elect
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.database.repair import BOOTSTRAP
from trivet.node.specs import host
from trivet.node.status.collect import FULL_COLLECTORS, ROUTINE_COLLECTORS, collect_node, refreshing_collectors
from trivet.node.status.facts import facts_from_dict

SETTINGS_FILE = host.HEAL_FILE.default
LEASE_SECONDS = 180.0
"""Longer than the timeout of any disruptive repair action."""
LONG_LEASE_SECONDS = galera.START_SECONDS + 60.0
PEER_SECONDS = 9.0
MAX_FACTS_AGE_SECONDS = 10.0
"""Maximum age of the facts returned to a peer while there is a problem."""
MAX_FACTS_AGE_INTERVALS = 1.5
"""Maximum age of a peer's facts while all is healthy, in check intervals. A single check never triggers a repair."""
MAX_STATUS_AGE_SECONDS = 90.0
"""Maximum age of the cached facts that ``trivet status`` gets."""
FREQUENT_CHECKS_SECONDS = 120.0
"""How long every check is a full one after a change of state. Longer than any symptom needs to trigger a repair."""

HEAL_REPORT_SECONDS = 300.0
"""Maximum age of the GlusterFS heal report while all is healthy. It is only a fallback: the liveness check detects
pending entries and disconnected bricks."""

log = logging.getLogger(__name__)


class RepairDeferred(AgentError):
    """A repair did not start, because of a pause or another owner's lease, or because the service is only slow."""


@dataclass(frozen=True)
class Settings:
    """The content of ``heal.json``, which the role ``agent`` writes."""

    secret: str
    pulse_seconds: float
    look_seconds: float
    alerts: Alerts

    @classmethod
    def from_mapping(cls, data: Mapping[str, Any]) -> Settings:
        """Raise ``ValueError`` if a value is missing or invalid."""
        formats.NODE_SETTINGS.checked(data)
        try:
            return cls(
                secret=str(data["secret"]),
                pulse_seconds=float(data["pulse_seconds"]),
                look_seconds=float(data["look_seconds"]),
                alerts=parse_alerts(data),
            )
        except (KeyError, TypeError) as error:
            raise ValueError(f"{SETTINGS_FILE} is invalid: {error!r}") from error


@dataclass(frozen=True)
class HealerPaths:
    events: Path = EVENTS_DIRECTORY
    pause: Path = PAUSE_DIRECTORY
    lease: Path = LEASE_FILE
    memory: Path = host.HEAL_MEMORY_FILE.default
    """In /run, because its timestamps come from the monotonic clock, which restarts at boot."""


DEFAULT_PATHS = HealerPaths()


@dataclass(frozen=True)
class OwnFacts:
    """This node's facts, and when they were collected (monotonic clock)."""

    facts: NodeFacts
    report: MemberReport
    at: float
    markers: Mapping[str, int]
    """The change markers from just before the collection."""

    @property
    def age(self) -> float:
        return time.monotonic() - self.at


class FactCollector:
    """Collects and caches this node's facts. Only one collection runs at a time."""

    def __init__(self, config: NodeConfig, lease: Path) -> None:
        self._config = config
        self._lease = lease
        self._lock = threading.RLock()
        self._last: OwnFacts | None = None

    def look(self, max_age: float = 0.0, *, heal: bool = False) -> OwnFacts:
        """Return facts that are at most ``max_age`` seconds old.

        Args:
            heal: Include the GlusterFS heal report if a new collection is needed.
        """
        with self._lock:
            if self._last is None or self._last.age > max_age:
                markers = self._change_markers()
                collected = collect_node(self._config, FULL_COLLECTORS if heal else ROUTINE_COLLECTORS)
                facts = facts_from_dict(json.loads(json.dumps(collected)))
                report = galera.build_report(self._config.name, facts.of(DatabaseFacts))
                self._last = OwnFacts(facts, report, time.monotonic(), markers)
            return self._last

    def for_status(self) -> dict[str, Any]:
        """Return the costly facts from the cache, and collect the cheap ones again. The front page is requested too."""
        with self._lock:
            if self._last is not None and self._last.markers != self._change_markers():
                self._last = None
            cached = self.look(MAX_STATUS_AGE_SECONDS)
            collected = collect_node(self._config, refreshing_collectors(cached.facts))
            return {**collected, "age_seconds": round(cached.age, 1)}

    def _change_markers(self) -> dict[str, int]:
        """Return values that change when a unit starts or stops, or a run takes, renews or releases the lease."""
        markers = dict(liveness.start_markers(self._config.units))
        with contextlib.suppress(OSError):
            markers[str(self._lease)] = self._lease.stat().st_mtime_ns
        return markers


class Healer:
    """Repairs this node, and the cluster together with the other nodes' healers."""

    def __init__(
        self,
        config: NodeConfig,
        data: Mapping[str, Any],
        settings: Settings,
        port: int = PORT,
        places: HealerPaths = DEFAULT_PATHS,
    ) -> None:
        self._config = config
        self._peers = [member for member in config.members if member.name != config.name]
        self._port = port
        self._data = data
        self._settings = settings
        self._channel = Channel(config, settings.secret, port)
        self._collector = FactCollector(config, places.lease)
        self._liveness_lock = threading.Lock()
        self._journal = EventJournal(places.events)
        self._pauses = FlagFiles(places.pause)
        self._vote = VoteFile(places.lease)
        self._memory_file = places.memory
        self._memory: Memory = load_incidents(places.memory)
        self._blocked_reason: str | None = None
        self._repair_thread: threading.Thread | None = None
        self._last_check = float("-inf")
        self._last_heal_report = float("-inf")
        self._liveness_failures: tuple[str, ...] = ()
        self._runs: Mapping[str, int] = {}
        self._frequent_checks_until = float("-inf")

    def run(self) -> None:
        """Run the check loop until systemd stops the process."""
        self.listen()
        status_socket.listen(self.cached_facts)
        self._record("agent started")
        notify("READY=1")
        watchdog_interval = watchdog_seconds() or self._settings.pulse_seconds
        while True:
            started = time.monotonic()
            notify("WATCHDOG=1")
            self.step()
            remaining = started + self._settings.pulse_seconds - time.monotonic()
            time.sleep(max(0.5, min(remaining, watchdog_interval)))

    def listen(self) -> socket.socket:
        """Serve the other agents in a background thread, until the returned listener is closed."""
        listener = create_listener(self._config.address, self._port)
        threading.Thread(target=self._channel.serve, args=(listener, self.answer), daemon=True).start()
        return listener

    def step(self) -> None:
        """Run a health check if one is due, and start the resulting repairs. Do nothing during a repair."""
        if self.busy or not self._is_check_due():
            return
        self._last_check = time.monotonic()
        before = self._active_incidents
        view = self.view()
        decision = decide(view, self._memory, time.monotonic(), Policy())
        self._memory = decision.memory
        changed = self._active_incidents != before or decision.held_back != self._blocked_reason
        if changed or decision.actions or decision.notices:
            self._start_frequent_checks()
        save_incidents(self._memory_file, decision.memory)
        self._record_decision(decision)
        if decision.actions:
            self._repair_thread = threading.Thread(target=self._run_actions, args=(decision.actions, view), daemon=True)
            self._repair_thread.start()

    def _is_check_due(self) -> bool:
        """Return whether a full check is due: by the interval, after a unit restart, or after a recent problem."""
        failures = self._find_failures()
        if failures != self._liveness_failures:
            self._liveness_failures = failures
            self._start_frequent_checks()
        previous_runs, self._runs = self._runs, liveness.start_markers(self._config.units)
        # systemd may restart a crashed unit before the liveness check sees it down.
        restarted = any(self._runs[path] != number for path, number in previous_runs.items() if path in self._runs)
        has_problem = bool(failures or self._active_incidents)
        now = time.monotonic()
        due = now - self._last_check >= self._settings.look_seconds
        # Every healer has a part in an election, however long the outage has lasted.
        is_electing = any(self._memory[key].symptom.each_its_part for key in self._active_incidents)
        return due or restarted or is_electing or (has_problem and now < self._frequent_checks_until)

    def _find_failures(self) -> tuple[str, ...]:
        # A check that is still running in another thread would count as hung.
        with self._liveness_lock:
            return liveness.find_failures(self._config)

    def cached_facts(self) -> dict[str, Any] | None:
        """Return this node's facts for ``trivet status``, or None if a liveness check fails now."""
        return None if self._find_failures() else self._collector.for_status()

    def _start_frequent_checks(self) -> None:
        self._frequent_checks_until = time.monotonic() + FREQUENT_CHECKS_SECONDS

    @property
    def busy(self) -> bool:
        return self._repair_thread is not None and self._repair_thread.is_alive()

    @property
    def _active_incidents(self) -> frozenset[str]:
        """The keys of the incidents that were present at the last check."""
        return frozenset(key for key, incident in self._memory.items() if incident.gone_since is None)

    def view(self) -> View:
        has_problem = bool(self._liveness_failures or self._active_incidents)
        max_age = MAX_FACTS_AGE_SECONDS if has_problem else MAX_FACTS_AGE_INTERVALS * self._settings.look_seconds
        calls: dict[str, Callable[[], tuple[NodeFacts, MemberReport]]] = {
            f"{self._config.name} requests the facts of {peer.name}": partial(self._peer_facts, peer, max_age)
            for peer in self._peers
        }
        # In parallel: each collection takes seconds while a service hangs.
        own_key = f"{self._config.name} collects its own facts"
        heal = has_problem or time.monotonic() - self._last_heal_report >= HEAL_REPORT_SECONDS
        if heal:
            self._last_heal_report = time.monotonic()
        calls[own_key] = partial(self._own_facts, heal=heal)
        results = run_parallel(calls, PEER_SECONDS)
        own = results.pop(own_key)
        # On a very slow machine the local collection may time out. Wait for it.
        facts, report = self._own_facts(max_age=PEER_SECONDS) if isinstance(own, NoAnswer) else own
        responses = [result for result in results.values() if not isinstance(result, NoAnswer)]
        reports = {peer_report.node: peer_report for _, peer_report in responses} | {self._config.name: report}
        return View(self._config, facts, {peer.node: peer for peer, _ in responses}, reports)

    def _own_facts(self, max_age: float = 0.0, *, heal: bool = False) -> tuple[NodeFacts, MemberReport]:
        collected = self._collector.look(max_age, heal=heal)
        return collected.facts, collected.report

    def _peer_facts(self, member: Member, max_age: float) -> tuple[NodeFacts, MemberReport]:
        """Fetch a peer's facts and election report. Raise ``NoAnswer`` if it fails or is the wrong node."""
        try:
            response = self._channel.ask(member, "look", oldest=max_age)
            facts, report = facts_from_dict(response["facts"]), MemberReport.from_dict(response["report"])
        except (AgentError, UntrustedMessage, ValueError, TypeError, KeyError) as error:
            raise NoAnswer(str(error)) from error
        if (facts.node, report.node) != (member.name, member.name):
            raise NoAnswer(f"{member.name} identifies itself as {facts.node}")
        return facts, report

    def answer(self, sender: str, request: str, arguments: Mapping[str, Any]) -> Any:
        """Handle another agent's request. Raise ``AgentError`` for an unknown request or a refused vote."""
        if request == "look":
            collected = self._collector.look(max(MAX_FACTS_AGE_SECONDS, float(arguments["oldest"])))
            report = replace(collected.report, age_seconds=collected.age)
            return {"facts": collected.facts.to_dict(), "report": report.to_dict()}
        if request == "report":
            return galera.collect_report(self._config).to_dict()
        if request == "given vote":
            return self._vote.vote()
        owner = f"{AGENT_OWNER}{sender}"
        if request == "vote":
            seconds = min(float(arguments["seconds"]), LONG_LEASE_SECONDS)
            self._refuse_when_paused()
            return self._vote.acquire(owner, str(arguments["purpose"]), seconds, LeaseMode.REPAIR)
        if request == "return vote":
            return self._vote.release(owner)
        raise AgentError(f"unknown request: {request}")

    def _refuse_when_paused(self) -> None:
        if flag := self._pauses.get(PAUSE_FLAG):
            raise RepairDeferred(f"{self._config.name} is paused by {flag.owner}")

    def _run_actions(self, actions: tuple[Action, ...], view: View) -> None:
        for action in actions:
            details = {"service": action.symptom.service, "incident": action.symptom.key, "attempt": action.attempt}
            started = time.monotonic()
            try:
                kind, text = "repaired", self._perform(action, view)
            except RepairDeferred as error:
                kind, text = "repair deferred", str(error)
                self._memory = without_attempt(self._memory, action)
                save_incidents(self._memory_file, self._memory)
            except (RuntimeError, OSError, ValueError) as error:
                kind, text = "repair failed", str(error)
            self._record(kind, **details, text=text, seconds=round(time.monotonic() - started, 1))

    def _perform(self, action: Action, view: View) -> str:
        """Run a repair action, unless the service is only slow, or a pause or a lease began since the check."""
        remedy = action.symptom.remedy
        assert remedy is not None
        if is_only_slow(view, action.symptom):
            raise RepairDeferred(f"the node is overloaded, and {action.symptom.subject} is only slow")
        self._refuse_when_paused()
        self._refuse_while_leased()
        if not action.needs_lease:
            return actions.perform(remedy, self._config, self._data)
        seconds = LONG_LEASE_SECONDS if remedy.kind == BOOTSTRAP else LEASE_SECONDS
        with self._lease(f"repair of {action.symptom.subject}: {action.symptom.problem}", seconds):
            if remedy.kind == BOOTSTRAP:
                self._confirm_election(remedy.arguments[0])
            return actions.perform(remedy, self._config, self._data)

    def _refuse_while_leased(self) -> None:
        """Raise ``RepairDeferred`` if any responding member has voted for a lease that blocks repairs."""
        for vote in self._votes():
            if blocks_repairs(str(vote["owner"]), vote.get("mode")):
                raise RepairDeferred(f"{vote['owner']} holds the lease for: {vote['purpose']}")

    def _votes(self) -> list[Response]:
        """Return the votes that the responding members have given."""
        calls = {
            f"{self._config.name} requests the vote of {peer.name}": partial(self._channel.ask, peer, "given vote")
            for peer in self._peers
        }
        responses = (self._vote.vote(), *run_parallel(calls, PEER_SECONDS).values())
        return [vote for vote in responses if isinstance(vote, dict)]

    def _confirm_election(self, position: str) -> None:
        """Repeat the election under the lease. Raise ``AgentError`` unless this node still wins at ``position``."""
        reports = {self._config.name: galera.collect_report(self._config)}
        for member in self._peers:
            with contextlib.suppress(AgentError, UntrustedMessage, TypeError, ValueError):
                reports[member.name] = MemberReport.from_dict(self._channel.ask(member, "report"))
        election = elect(self._config.members, reports)
        if not election.acts(self._config.name) or election.position != position:
            raise AgentError(f"bootstrap cancelled: {election.reason}")

    @contextmanager
    def _lease(self, purpose: str, seconds: float) -> Iterator[None]:
        """Hold the votes of a majority of the members.

        Raises:
            RepairDeferred: too few are granted, and another owner has a vote.
            AgentError: too few are granted for another reason, such as unreachable members.
        """
        owner = f"{AGENT_OWNER}{self._config.name}"
        errors = []
        votes = 0
        try:
            for member in self._config.members:
                try:
                    if member.name == self._config.name:
                        self._vote.acquire(owner, purpose, seconds, LeaseMode.REPAIR)
                    else:
                        self._channel.ask(member, "vote", purpose=purpose, seconds=seconds)
                    votes += 1
                except RuntimeError as error:
                    errors.append(str(error))
            if votes * 2 <= len(self._config.members):
                is_taken = any(vote["owner"] != owner for vote in self._votes())
                raise (RepairDeferred if is_taken else AgentError)(f"cannot acquire the lease: {'; '.join(errors)}")
            yield
        finally:
            self._vote.release(owner)
            for member in self._peers:
                # A vote that cannot be released expires.
                with contextlib.suppress(AgentError, UntrustedMessage):
                    self._channel.ask(member, "return vote")

    def _record_decision(self, decision: Decision) -> None:
        if decision.held_back != self._blocked_reason:
            self._blocked_reason = decision.held_back
            kind = "holds back" if decision.held_back else "repairs again"
            self._record(kind, text=decision.held_back or "nothing blocks repairs any more")
        for notice in decision.notices:
            self._report_incident(notice)
        for action in decision.actions:
            remedy = asdict(action.symptom)["remedy"]
            self._record("repairs", incident=action.symptom.key, attempt=action.attempt, remedy=remedy)

    def _report_incident(self, notice: Notice) -> None:
        alert = build_alert(self._config.environment, self._config.name, notice)
        self._record(str(notice.news), **{key: alert[key] for key in ("service", "reason", "next_command", "attempts")})
        if notice.alert:
            threading.Thread(target=self._alert, args=(alert,), daemon=True).start()

    def _alert(self, alert: Mapping[str, Any]) -> None:
        for error in self._settings.alerts.send(alert):
            self._record("alert failed", text=error, incident=alert["incident"])

    def _record(self, kind: str, **values: Any) -> None:
        log.info("%s %s", kind, json.dumps(values, default=str))
        try:
            self._journal.append(self._config.name, kind, **values)
        except OSError as error:
            # A full disk must not block repairs.
            log.warning("cannot write the event: %s", error)


def load_incidents(path: Path) -> Memory:
    """Load the incidents that a previous process saved. Return none if the file is unreadable."""
    try:
        return memory_from_dict(json.loads(path.read_text(encoding="utf-8")))
    except (OSError, ValueError, TypeError, KeyError, AttributeError):
        return {}


def save_incidents(path: Path, memory: Memory) -> None:
    """Save the incidents, so that restarting this process does not reset the attempt limit."""
    with contextlib.suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        replace_file(path, json.dumps(memory_to_dict(memory)), sync=False)


def add_commands(subparsers: Subparsers) -> None:
    add_command(subparsers, "heal", run_heal, "monitor and repair this node (daemon)")


def run_heal(_args: argparse.Namespace, config: Config) -> Response:
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    node = NodeConfig.from_mapping(config)
    if node.web_only:
        raise AgentError(f"{node.name} is a web node: the healer runs only on service nodes")
    settings = Settings.from_mapping(json.loads(SETTINGS_FILE.read_text(encoding="utf-8")))
    Healer(node, config, settings).run()
    return {}
