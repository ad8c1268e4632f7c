# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs on every node: acquire the leader lock, run Solr while holding it, and switch over without failing requests."""

from __future__ import annotations

import contextlib
import json
import logging
import os
import select
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import asdict, replace
from pathlib import Path

from trivet.node.common.atomic import replace_file
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import DRAIN_DIRECTORY, NodeConfig
from trivet.node.services.solr import cores
from trivet.node.services.solr.facts import ACTIVE, LEAVING, STANDBY, STARTING, SolrFacts
from trivet.node.services.solr.leader_lock import Queue, Turn
from trivet.node.services.solr.volume import Volume
from trivet.node.specs import solr

TICK_SECONDS = 0.25
WAIT_SECONDS = 1.0
LOOK_SECONDS = 3.0
START_SECONDS = 600.0
SILENT_SECONDS = 60.0
NOTICED_SECONDS = 2.5
"""Time for every HAProxy to notice that the ready port is closed."""
IN_FLIGHT_SECONDS = 30.0
STOP_SECONDS = 120.0
PAUSE_SECONDS = 5.0
"""Delay after a failure, so that another node tries first."""
CHATTY_LOGGER = "org.apache.solr.servlet.HttpSolrCall"
"""This logger has its own level and would log every health check."""

log = logging.getLogger(__name__)


class Failed(RuntimeError):
    """Solr cannot keep running on this node."""


class Keeper:
    def __init__(self, config: NodeConfig) -> None:
        self._config = config
        self._volume = Volume(config)
        self._url = f"http://{config.address}:{solr.PORT.default}"
        self._facts = SolrFacts()
        self._ending = False
        self._restored = False

    def run(self) -> None:
        """Run until SIGTERM."""
        signal.signal(signal.SIGTERM, lambda *_: setattr(self, "_ending", True))
        candidate = Queue(self._volume.locks, self._config.name)
        self._say(self._facts)
        while not self._ending:
            try:
                self._volume.prepare()
                if not self._is_drained() and (lock := candidate.take()):
                    self._have(lock)
            except (OSError, Failed) as error:
                self._say(SolrFacts(failure=str(error)))
                time.sleep(PAUSE_SECONDS)
            time.sleep(WAIT_SECONDS)

    def _is_drained(self) -> bool:
        return FlagFiles(DRAIN_DIRECTORY).get(solr.CONTRACT.service) is not None

    def _say(self, facts: SolrFacts) -> None:
        if facts != self._facts:
            log.info("%s %s", facts.role, facts.failure)
        elif solr.STATE_FILE.default.exists():
            return
        self._facts = facts
        replace_file(solr.STATE_FILE.default, json.dumps(asdict(facts)), sync=False)

    def _have(self, turn: Turn) -> None:
        """Run Solr while holding the lock. This thread must not block on the volume, so that it can kill Solr."""
        with contextlib.ExitStack() as stack:
            stack.callback(turn.release)
            self._say(replace(self._facts, role=STARTING))
            if turn.is_held:
                self._volume.prepare_home()
            expected = cores.count(self._volume.home)
            if not turn.is_held:
                raise Failed("lost the leader lock on the shared volume")
            server = stack.enter_context(self._start())
            stack.callback(server.kill)
            self._restored = False
            threading.Thread(target=self._look_for_restored, args=(server,), daemon=True).start()
            if not _during(turn, server, START_SECONDS, lambda: self._is_to_leave() or self._has_started(expected)):
                raise Failed(f"Solr did not load its cores in {START_SECONDS:.0f} s")
            self._serve(turn, server)
            self._say(SolrFacts(role=LEAVING))
            _during(turn, server, NOTICED_SECONDS, lambda: False)
            _during(turn, server, IN_FLIGHT_SECONDS, lambda: not has_clients(solr.PORT.default))
            # On SIGTERM, Solr commits all acknowledged updates.
            server.terminate()
            _during(turn, None, STOP_SECONDS, lambda: server.poll() is not None)
        self._say(SolrFacts(role=STANDBY))

    def _start(self) -> subprocess.Popen[bytes]:
        program = solr.PROGRAMS.default / self._config.terms[solr.VERSION]
        overrides = {
            "SOLR_HOME": str(self._volume.home),
            "SOLR_JETTY_HOST": self._config.address,
            "SOLR_PORT": str(solr.PORT.default),
        }
        return subprocess.Popen(
            [program / "bin/solr", "start", "-f"],
            env={**solr.ENVIRONMENT, **os.environ, **overrides},
            user=solr.UID,
            group=solr.UID,
            extra_groups=[],
        )

    def _look_for_restored(self, server: subprocess.Popen[bytes]) -> None:
        while server.returncode is None:
            with contextlib.suppress(OSError):
                self._restored = self._volume.restored.exists()
            time.sleep(LOOK_SECONDS)

    def _is_to_leave(self) -> bool:
        return self._ending or self._restored or self._is_drained()

    def _has_started(self, expected: int) -> bool:
        if not cores.has_started(self._url, expected, LOOK_SECONDS):
            return False
        # Failing to lower the log level is not a reason to stop Solr.
        with contextlib.suppress(cores.SolrError):
            cores.ask(self._url, "admin/info/logging", LOOK_SECONDS, set=f"{CHATTY_LOGGER}:WARN")
        return self._look()

    def _look(self) -> bool:
        """Update the state file from the cores' status, and return whether the server responded."""
        try:
            failed = cores.status(self._url, LOOK_SECONDS)[1]
        except cores.SolrError:
            return False
        self._say(SolrFacts(role=ACTIVE, failed_cores=tuple(sorted(failed))))
        return True

    def _serve(self, turn: Turn, server: subprocess.Popen[bytes]) -> None:
        if self._is_to_leave():
            return
        with socket.create_server((self._config.address, solr.READY_PORT.default), backlog=1024) as ready:

            def should_stop() -> bool:
                while select.select([ready], [], [], 0)[0]:
                    ready.accept()[0].close()
                return self._is_to_leave()

            last_response = time.monotonic()
            while not _during(turn, server, LOOK_SECONDS, should_stop):
                if self._look():
                    last_response = time.monotonic()
                elif time.monotonic() - last_response > SILENT_SECONDS:
                    raise Failed(f"Solr did not respond for {SILENT_SECONDS:.0f} s")


def _during(turn: Turn, server: subprocess.Popen[bytes] | None, seconds: float, done: Callable[[], bool]) -> bool:
    """Wait for a condition and return whether it was met in time.

    Raises:
        SupervisorError: the lock was lost, or `server` exited.
    """
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if not turn.is_held:
            raise Failed("lost the leader lock on the shared volume")
        if server is not None and server.poll() is not None:
            raise Failed(f"Solr exited with code {server.returncode}")
        if done():
            return True
        time.sleep(TICK_SECONDS)
    return False


def has_clients(port: int) -> bool:
    """Return whether a port of this node has an established connection. HAProxy opens one per request."""
    tables = (path for path in (Path("/proc/net/tcp"), Path("/proc/net/tcp6")) if path.exists())
    rows = (line.split() for path in tables for line in path.read_text(encoding="ascii").splitlines()[1:])
    # Ignore 127.0.0.1, where applications connect to the local HAProxy on the same port number.
    return any(row[3] == "01" and row[1].endswith(f":{port:04X}") and "0100007F:" not in row[1] for row in rows)
