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
LOOK_SECONDS = 0.5
HANDSHAKE_SECONDS = 1.0
"""Interval at which each node checks a fixed address."""
PATIENCE_SECONDS = 1.0
"""Timeout for a peer node. Other machines may be far away, and get twice as long."""

log = logging.getLogger(__name__)


class Watcher:
    """Checks addresses, exchanges reports with its peers, and publishes the healthy addresses."""

    def __init__(self, config: NodeConfig, settings: Settings) -> None:
        self._config, self._settings = config, settings
        members = [member.name for member in sorted(config.members, key=lambda member: member.node_id)]
        self._judge = AddressSelector(config.name, members, settings.moving, settings.fixed, settings.edge_addresses)
        self._lock = threading.Lock()
        self._decided = DnsFacts()
        self._pace = publish.Pace()
        self._proxy_served = -float("inf")
        self._challenges: dict[str, dict[str, str]] = {member: {} for member in members}
        self._proofs: tuple[str, ...] = ()

    def serve(self) -> None:
        """Run until the process is terminated."""
        watcher, settings = self, self._settings

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True
            request_queue_size = 64

        class Handler(socketserver.StreamRequestHandler):
            timeout = PATIENCE_SECONDS

            def handle(self) -> None:
                with contextlib.suppress(OSError):
                    nonce = self.rfile.read(wire.QUESTION_BYTES)
                    if len(nonce) == wire.QUESTION_BYTES:
                        self.wfile.write(wire.signed(watcher.report(), nonce, settings.secret))

        with Server((self._config.address, WATCHER_PORT.default), Handler) as server:
            if settings.publisher == GDNSD:
                _repeat(self._show_challenges, LOOK_SECONDS)
            _repeat(self._look_at_proxy, LOOK_SECONDS)
            for member in self._config.members:
                if member.name != self._config.name:
                    _repeat(partial(self._ask, member), LOOK_SECONDS)
            for address in settings.fixed:
                _repeat(partial(self._look_at, address), HANDSHAKE_SECONDS)
            for address in settings.edge_addresses:
                _repeat(partial(self._look_at_edge, address), HANDSHAKE_SECONDS)
            _repeat(self._decide, LOOK_SECONDS)
            if settings.publisher:
                _repeat(self._write, WRITE_SECONDS)
            server.serve_forever(poll_interval=60.0)

    def report(self) -> DnsFacts:
        """Compute a fresh report, so that an address that has just moved here appears without delay."""
        schedule, local_challenges = self._pace, self._challenges[self._config.name]
        return replace(
            self._judged(),
            written=schedule.written,
            failure=schedule.failure,
            challenges=local_challenges,
            proofs=self._proofs,
        )

    def _judged(self) -> DnsFacts:
        held: set[str] = set()
        with contextlib.suppress(OSError):
            held = probes.on_interface(self._config.interface)
        with self._lock:
            for address in held.intersection(self._settings.moving):
                self._judge.record_response(address, self._proxy_served)
            return self._judge.decide(time.monotonic())

    def _look_at_proxy(self) -> None:
        if probes.proxy_serves(Deadline(2 * PATIENCE_SECONDS)):
            self._proxy_served = time.monotonic()

    def _look_at(self, address: str) -> None:
        # A sole address is always published, so it needs no check.
        if len(self._settings.addresses) == 1 or probes.shakes_hands(
            address, self._config.domain.removeprefix("*."), Deadline(2 * PATIENCE_SECONDS)
        ):
            with self._lock:
                self._judge.record_response(address, time.monotonic())

    def _look_at_edge(self, address: str) -> None:
        if probes.edge_serves(address, self._config.domain.removeprefix("*."), Deadline(2 * PATIENCE_SECONDS)):
            with self._lock:
                self._judge.record_response(address, time.monotonic())

    def _ask(self, member: Member) -> None:
        requested_at = time.monotonic()
        try:
            report = wire.ask_watcher(member.address, self._settings.secret, Deadline(PATIENCE_SECONDS))
        except NoAnswer:
            self._challenges[member.name] = {}
            if probes.listens(member.address, Deadline(PATIENCE_SECONDS / 2)):
                with self._lock:
                    self._judge.mark_uncertain(time.monotonic())
            return
        self._challenges[member.name] = report.challenges
        with self._lock:
            self._judge.record_report(member.name, report, requested_at)

    def _decide(self) -> None:
        """Keep the selector running even while a publish hangs, and log changes."""
        previous, current = self._decided, self._judged()
        self._decided = current
        if (current.answers, current.dead) != (previous.answers, previous.dead):
            log.info("answers: %s; dead: %s", " ".join(current.answers), " ".join(current.dead) or "none")

    def _write(self) -> None:
        # Decide again: this thread may be the first to run after the machine was suspended.
        facts, uses_gdnsd = self._judged(), self._settings.publisher == GDNSD
        if not (uses_gdnsd or facts.writes):
            self._pace = publish.Pace()
        elif self._pace.is_due(facts.answers, time.monotonic()):
            failure = ""
            try:
                publish.publish(self._settings, facts.answers)
            except (AgentError, OSError) as error:
                failure = str(error)
                log.warning("cannot publish: %s", failure)
            if not failure and facts.answers != self._pace.written:
                log.info("published: %s", " ".join(facts.answers))
            self._pace.record_attempt(facts.answers, failure, time.monotonic())

    def _show_challenges(self) -> None:
        self._challenges[self._config.name] = challenges.wanted_here()
        wanted = {
            token: name for node_challenges in self._challenges.values() for token, name in node_challenges.items()
        }
        published = [token for token in self._proofs if token in wanted]
        # A failure is retried on the next pass, and reported by the node that ordered the certificate.
        with contextlib.suppress(AgentError):
            for token in wanted.keys() - published:
                challenges.show(wanted[token], token)
                published.append(token)
        self._proofs = tuple(published)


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
