# SPDX-License-Identifier: GPL-3.0-or-later
"""The watcher of a node. Whatever may hang has a thread of its own, so that a dead machine delays no decision."""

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
"""Between two handshakes with a fixed address. Every node makes them."""
PATIENCE_SECONDS = 1.0
"""For a node. Another machine, which may be far away, gets twice that."""

log = logging.getLogger(__name__)


class Watcher:
    """Looks, asks the others, decides, and publishes."""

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
        """Until the process is ended."""
        watcher, settings = self, self._settings

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True
            request_queue_size = 64

        class Handler(socketserver.StreamRequestHandler):
            timeout = PATIENCE_SECONDS

            def handle(self) -> None:
                with contextlib.suppress(OSError):
                    question = self.rfile.read(wire.QUESTION_BYTES)
                    if len(question) == wire.QUESTION_BYTES:
                        self.wfile.write(wire.signed(watcher.report(), question, settings.secret))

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
        """As of now: an address that has just come here must not wait for the next look."""
        pace, own = self._pace, self._challenges[self._config.name]
        return replace(self._judged(), written=pace.written, failure=pace.failure, challenges=own, proofs=self._proofs)

    def _judged(self) -> DnsFacts:
        held: set[str] = set()
        with contextlib.suppress(OSError):
            held = probes.on_interface(self._config.interface)
        with self._lock:
            for address in held.intersection(self._settings.moving):
                self._judge.saw(address, self._proxy_served)
            return self._judge.decide(time.monotonic())

    def _look_at_proxy(self) -> None:
        if probes.proxy_serves(Deadline(2 * PATIENCE_SECONDS)):
            self._proxy_served = time.monotonic()

    def _look_at(self, address: str) -> None:
        # The only address is in every answer anyway.
        if len(self._settings.addresses) == 1 or probes.shakes_hands(
            address, self._config.domain.removeprefix("*."), Deadline(2 * PATIENCE_SECONDS)
        ):
            with self._lock:
                self._judge.saw(address, time.monotonic())

    def _look_at_edge(self, address: str) -> None:
        if probes.edge_serves(address, self._config.domain.removeprefix("*."), Deadline(2 * PATIENCE_SECONDS)):
            with self._lock:
                self._judge.saw(address, time.monotonic())

    def _ask(self, member: Member) -> None:
        asked = time.monotonic()
        try:
            report = wire.ask_watcher(member.address, self._settings.secret, Deadline(PATIENCE_SECONDS))
        except NoAnswer:
            self._challenges[member.name] = {}
            if probes.listens(member.address, Deadline(PATIENCE_SECONDS / 2)):
                with self._lock:
                    self._judge.doubt(time.monotonic())
            return
        self._challenges[member.name] = report.challenges
        with self._lock:
            self._judge.heard(member.name, report, asked)

    def _decide(self) -> None:
        """Keeps the judge going while a write hangs, and logs what changes."""
        before, found = self._decided, self._judged()
        self._decided = found
        if (found.answers, found.dead) != (before.answers, before.dead):
            log.info("answers: %s; dead: %s", " ".join(found.answers), " ".join(found.dead) or "none")

    def _write(self) -> None:
        # Judged anew: this thread may be the first to run after the machine stood still.
        found, own = self._judged(), self._settings.publisher == GDNSD
        if not (own or found.writes):
            self._pace = publish.Pace()
        elif self._pace.is_due(found.answers, time.monotonic()):
            failure = ""
            try:
                publish.publish(self._settings, found.answers)
            except (AgentError, OSError) as problem:
                failure = str(problem)
                log.warning("not published: %s", failure)
            if not failure and found.answers != self._pace.written:
                log.info("published: %s", " ".join(found.answers))
            self._pace.note(found.answers, failure, time.monotonic())

    def _show_challenges(self) -> None:
        self._challenges[self._config.name] = challenges.wanted_here()
        wanted = {proof: name for of_node in self._challenges.values() for proof, name in of_node.items()}
        shown = [proof for proof in self._proofs if proof in wanted]
        # Tried again with the next look; the node that orders tells of it.
        with contextlib.suppress(AgentError):
            for proof in wanted.keys() - shown:
                challenges.show(wanted[proof], proof)
                shown.append(proof)
        self._proofs = tuple(shown)


def _repeat(step: Callable[[], None], seconds: float) -> None:
    def loop() -> None:
        try:
            while True:
                began = time.monotonic()
                step()
                time.sleep(max(0.0, began + seconds - time.monotonic()))
        except Exception:
            # A watcher without one of its threads would look well and be wrong. systemd starts a whole one.
            log.exception("the watcher ends")
            os._exit(1)

    threading.Thread(target=loop, daemon=True).start()
