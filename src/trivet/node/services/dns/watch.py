# SPDX-License-Identifier: GPL-3.0-or-later
"""The DNS watcher. Every operation that can hang has its own thread, so that a dead machine delays no decision."""

from __future__ import annotations

import contextlib
import logging
import os
import socketserver
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from trivet.node.common.errors import AgentError
from trivet.node.health.config import Member, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.dns import challenges, probes, publish, wire
from trivet.node.services.dns.address_selection import AddressSelector
from trivet.node.services.dns.facts import DnsFacts
from trivet.node.services.dns.settings import Settings
from trivet.node.specs.dns import GDNSD, WATCHER_PORT

WRITE_SECONDS = 0.2
CHECK_SECONDS = 0.5
HANDSHAKE_SECONDS = 1.0
"""Interval at which each node checks a fixed address."""
TIMEOUT_SECONDS = 1.0
"""Timeout for a peer node. Other machines may be far away, and get twice as long."""

log = logging.getLogger(__name__)


class Watcher:
    """Checks addresses, exchanges reports with its peers, and publishes the healthy addresses."""

    def __init__(self, config: NodeConfig, settings: Settings) -> None:
        self._config, self._settings = config, settings
        members = [member.name for member in sorted(config.members, key=lambda member: member.node_id)]
        self._selector = AddressSelector(config.name, members, settings.moving, settings.fixed, settings.edge_addresses)
        self._lock = threading.Lock()
        self._decided = DnsFacts()
        self._schedule = publish.PublishSchedule()
        self._proxy_served = -float("inf")
        self._challenges: dict[str, dict[str, str]] = {member: {} for member in members}
        self._tokens: tuple[str, ...] = ()

    def serve(self) -> None:
        watcher, settings = self, self._settings

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True
            request_queue_size = 64

        class Handler(socketserver.StreamRequestHandler):
            timeout = TIMEOUT_SECONDS

            def handle(self) -> None:
                with contextlib.suppress(OSError):
                    nonce = self.rfile.read(wire.NONCE_BYTES)
                    if len(nonce) == wire.NONCE_BYTES:
                        self.wfile.write(wire.sign_report(watcher.report(), nonce, settings.secret))

        with Server((self._config.address, WATCHER_PORT.default), Handler) as server:
            if settings.publisher == GDNSD:
                _repeat(self._sync_challenges, CHECK_SECONDS)
            _repeat(self._check_proxy, CHECK_SECONDS)
            for member in self._config.members:
                if member.name != self._config.name:
                    _repeat(partial(self._poll_peer, member), CHECK_SECONDS)
            for address in settings.fixed:
                _repeat(partial(self._check_fixed_address, address), HANDSHAKE_SECONDS)
            for address in settings.edge_addresses:
                _repeat(partial(self._check_edge, address), HANDSHAKE_SECONDS)
            _repeat(self._decide, CHECK_SECONDS)
            if settings.publisher:
                _repeat(self._write, WRITE_SECONDS)
            server.serve_forever(poll_interval=60.0)

    def report(self) -> DnsFacts:
        """Compute a fresh report, so that an address that has just moved here appears without delay."""
        schedule, local_challenges = self._schedule, self._challenges[self._config.name]
        return replace(
            self._current_facts(),
            written=schedule.written,
            failure=schedule.failure,
            challenges=local_challenges,
            proofs=self._tokens,
        )

    def _current_facts(self) -> DnsFacts:
        held: set[str] = set()
        with contextlib.suppress(OSError):
            held = probes.interface_addresses(self._config.interface)
        with self._lock:
            for address in held.intersection(self._settings.moving):
                self._selector.record_response(address, self._proxy_served)
            return self._selector.decide(time.monotonic())

    def _check_proxy(self) -> None:
        if probes.is_proxy_serving(Deadline(2 * TIMEOUT_SECONDS)):
            self._proxy_served = time.monotonic()

    def _check_fixed_address(self, address: str) -> None:
        # A sole address is always published, so it needs no check.
        if len(self._settings.addresses) == 1 or probes.accepts_tls(
            address, self._config.domain.removeprefix("*."), Deadline(2 * TIMEOUT_SECONDS)
        ):
            with self._lock:
                self._selector.record_response(address, time.monotonic())

    def _check_edge(self, address: str) -> None:
        if probes.is_edge_serving(address, self._config.domain.removeprefix("*."), Deadline(2 * TIMEOUT_SECONDS)):
            with self._lock:
                self._selector.record_response(address, time.monotonic())

    def _poll_peer(self, member: Member) -> None:
        requested_at = time.monotonic()
        try:
            report = wire.query_watcher(member.address, self._settings.secret, Deadline(TIMEOUT_SECONDS))
        except NoAnswer:
            self._challenges[member.name] = {}
            if probes.is_listening(member.address, Deadline(TIMEOUT_SECONDS / 2)):
                with self._lock:
                    self._selector.mark_uncertain(time.monotonic())
            return
        self._challenges[member.name] = report.challenges
        with self._lock:
            self._selector.record_report(member.name, report, requested_at)

    def _decide(self) -> None:
        """Keep the selector running even while a publish hangs, and log changes."""
        previous, current = self._decided, self._current_facts()
        self._decided = current
        if (current.answers, current.dead) != (previous.answers, previous.dead):
            log.info("answers: %s; dead: %s", " ".join(current.answers), " ".join(current.dead) or "none")

    def _write(self) -> None:
        # Decide again: this thread may be the first to run after the machine was suspended.
        facts, uses_gdnsd = self._current_facts(), self._settings.publisher == GDNSD
        if not (uses_gdnsd or facts.writes):
            self._schedule = publish.PublishSchedule()
        elif self._schedule.is_due(facts.answers, time.monotonic()):
            failure = ""
            try:
                publish.publish(self._settings, facts.answers)
            except (AgentError, OSError) as error:
                failure = str(error)
                log.warning("cannot publish: %s", failure)
            if not failure and facts.answers != self._schedule.written:
                log.info("published: %s", " ".join(facts.answers))
            self._schedule.record_attempt(facts.answers, failure, time.monotonic())

    def _sync_challenges(self) -> None:
        self._challenges[self._config.name] = challenges.list_local()
        wanted = {
            token: name for node_challenges in self._challenges.values() for token, name in node_challenges.items()
        }
        published = [token for token in self._tokens if token in wanted]
        # A failure is retried on the next pass, and reported by the node that ordered the certificate.
        with contextlib.suppress(AgentError):
            for token in wanted.keys() - published:
                challenges.add_to_gdnsd(wanted[token], token)
                published.append(token)
        self._tokens = tuple(published)


def _repeat(step: Callable[[], None], seconds: float) -> None:
    def loop() -> None:
        try:
            while True:
                started = time.monotonic()
                step()
                time.sleep(max(0.0, started + seconds - time.monotonic()))
        except Exception:
            # With a dead thread, the watcher would look healthy but be wrong. Exit, and let systemd restart it.
            log.exception("watcher thread failed; exiting")
            os._exit(1)

    threading.Thread(target=loop, daemon=True).start()
