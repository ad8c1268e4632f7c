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
from trivet.node.services.solr.leader_lock import LeaderLock, LockCandidate
from trivet.node.services.solr.volume import Volume
from trivet.node.specs import solr

TICK_SECONDS = 0.25
WAIT_SECONDS = 1.0
CHECK_SECONDS = 3.0
START_SECONDS = 600.0
UNRESPONSIVE_SECONDS = 60.0
PROXY_NOTICE_SECONDS = 2.5
"""Time for every HAProxy to notice that the ready port is closed."""
IN_FLIGHT_SECONDS = 30.0
STOP_SECONDS = 120.0
PAUSE_SECONDS = 5.0
"""Delay after a failure, so that another node tries first."""
REQUEST_LOGGER = "org.apache.solr.servlet.HttpSolrCall"
"""This logger has its own level and would log every health check."""

log = logging.getLogger(__name__)


class SupervisorError(RuntimeError):
    """Solr cannot keep running on this node."""


class Supervisor:
    def __init__(self, config: NodeConfig) -> None:
        self._config = config
        self._volume = Volume(config)
        self._url = f"http://{config.address}:{solr.PORT.default}"
        self._facts = SolrFacts()
        self._ending = False
        self._restored = False

    def run(self) -> None:
        signal.signal(signal.SIGTERM, lambda *_: setattr(self, "_ending", True))
        candidate = LockCandidate(self._volume.locks, self._config.name)
        self._write_state(self._facts)
        while not self._ending:
            try:
                self._volume.prepare()
                if not self._is_drained() and (lock := candidate.take()):
                    self._run_as_leader(lock)
            except (OSError, SupervisorError) as error:
                self._write_state(SolrFacts(failure=str(error)))
                time.sleep(PAUSE_SECONDS)
            time.sleep(WAIT_SECONDS)

    def _is_drained(self) -> bool:
        return FlagFiles(DRAIN_DIRECTORY).get(solr.SPEC.service) is not None

    def _write_state(self, facts: SolrFacts) -> None:
        if facts != self._facts:
            log.info("%s %s", facts.role, facts.failure)
        elif solr.STATE_FILE.default.exists():
            return
        self._facts = facts
        replace_file(solr.STATE_FILE.default, json.dumps(asdict(facts)), sync=False)

    def _run_as_leader(self, lock: LeaderLock) -> None:
        """Run Solr while holding the lock. This thread must not block on the volume, so that it can kill Solr."""
        with contextlib.ExitStack() as stack:
            stack.callback(lock.release)
            self._write_state(replace(self._facts, role=STARTING))
            if lock.is_held:
                self._volume.prepare_home()
            expected = cores.count_cores(self._volume.home)
            if not lock.is_held:
                raise SupervisorError("lost the leader lock on the shared volume")
            server = stack.enter_context(self._start())
            stack.callback(server.kill)
            self._restored = False
            threading.Thread(target=self._watch_for_restore, args=(server,), daemon=True).start()
            if not _wait_while_leader(
                lock, server, START_SECONDS, lambda: self._should_step_down() or self._has_started(expected)
            ):
                raise SupervisorError(f"Solr did not load its cores in {START_SECONDS:.0f} s")
            self._serve(lock, server)
            self._write_state(SolrFacts(role=LEAVING))
            _wait_while_leader(lock, server, PROXY_NOTICE_SECONDS, lambda: False)
            _wait_while_leader(lock, server, IN_FLIGHT_SECONDS, lambda: not has_clients(solr.PORT.default))
            # On SIGTERM, Solr commits all acknowledged updates.
            server.terminate()
            _wait_while_leader(lock, None, STOP_SECONDS, lambda: server.poll() is not None)
        self._write_state(SolrFacts(role=STANDBY))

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

    def _watch_for_restore(self, server: subprocess.Popen[bytes]) -> None:
        while server.returncode is None:
            with contextlib.suppress(OSError):
                self._restored = self._volume.restored.exists()
            time.sleep(CHECK_SECONDS)

    def _should_step_down(self) -> bool:
        return self._ending or self._restored or self._is_drained()

    def _has_started(self, expected: int) -> bool:
        if not cores.has_started(self._url, expected, CHECK_SECONDS):
            return False
        # Failing to lower the log level is not a reason to stop Solr.
        with contextlib.suppress(cores.SolrError):
            cores.request(self._url, "admin/info/logging", CHECK_SECONDS, set=f"{REQUEST_LOGGER}:WARN")
        return self._check_server()

    def _check_server(self) -> bool:
        """Update the state file from the cores' status, and return whether the server responded."""
        try:
            failed = cores.status(self._url, CHECK_SECONDS)[1]
        except cores.SolrError:
            return False
        self._write_state(SolrFacts(role=ACTIVE, failed_cores=tuple(sorted(failed))))
        return True

    def _serve(self, lock: LeaderLock, server: subprocess.Popen[bytes]) -> None:
        if self._should_step_down():
            return
        with socket.create_server((self._config.address, solr.READY_PORT.default), backlog=1024) as ready:

            def should_stop() -> bool:
                while select.select([ready], [], [], 0)[0]:
                    ready.accept()[0].close()
                return self._should_step_down()

            last_response = time.monotonic()
            while not _wait_while_leader(lock, server, CHECK_SECONDS, should_stop):
                if self._check_server():
                    last_response = time.monotonic()
                elif time.monotonic() - last_response > UNRESPONSIVE_SECONDS:
                    raise SupervisorError(f"Solr did not respond for {UNRESPONSIVE_SECONDS:.0f} s")


def _wait_while_leader(
    lock: LeaderLock, server: subprocess.Popen[bytes] | None, seconds: float, condition: Callable[[], bool]
) -> bool:
    """Wait for a condition and return whether it was met in time.

    Raises:
        SupervisorError: the lock was lost, or `server` exited.
    """
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if not lock.is_held:
            raise SupervisorError("lost the leader lock on the shared volume")
        if server is not None and server.poll() is not None:
            raise SupervisorError(f"Solr exited with code {server.returncode}")
        if condition():
            return True
        time.sleep(TICK_SECONDS)
    return False


def has_clients(port: int) -> bool:
    """Return whether a port of this node has an established connection. HAProxy opens one per request."""
    tables = (path for path in (Path("/proc/net/tcp"), Path("/proc/net/tcp6")) if path.exists())
    rows = (line.split() for path in tables for line in path.read_text(encoding="ascii").splitlines()[1:])
    # Ignore 127.0.0.1, where applications connect to the local HAProxy on the same port number.
    return any(row[3] == "01" and row[1].endswith(f":{port:04X}") and "0100007F:" not in row[1] for row in rows)
