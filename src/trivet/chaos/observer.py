# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe a lab during a scenario, with periodic health checks and each node's failure detectors.

A health check costs each node a third of a CPU second, so it runs only every few seconds. Events that must be timed to
half a second come from a lightweight process on each node (:mod:`trivet.chaos.watcher`).
"""

from __future__ import annotations

import contextlib
import json
import subprocess
import threading
import time
from dataclasses import replace
from pathlib import Path
from typing import Protocol, Self

from trivet.chaos import watcher
from trivet.chaos.faults import FAULTS
from trivet.chaos.timeline import DetectorEvent, HealthSample
from trivet.containers.exec import exec_argv
from trivet.machines.remote import Nodes, observe
from trivet.node.agent.events import CURRENT_FILE, EVENTS_DIRECTORY
from trivet.node.health.facts import ClusterFacts, NodeFacts
from trivet.node.health.findings import State
from trivet.node.specs.gateway import HAPROXY_SOCKET
from trivet.node.status.assess import HealthReport

CHECK_INTERVAL_SECONDS = 2.5
CHECK_PAUSE_SECONDS = 0.2
RESTART_SECONDS = 2.0
WATCHER_MAX_SECONDS = 1800
"""An orphaned watcher exits after this time."""
WATCHED_PATHS = (str(HAPROXY_SOCKET.default), str(EVENTS_DIRECTORY / CURRENT_FILE))
MAX_DETECTOR_EVENTS = 2000
JOIN_SECONDS = 25.0


class Observer(Protocol):
    """What has been observed of the lab."""

    def health_samples(self) -> list[HealthSample]:
        """Return the health samples so far, oldest first."""

    def detector_events(self) -> list[DetectorEvent]:
        """Return the events from the nodes' detectors so far."""

    def facts(self) -> ClusterFacts:
        """Return the facts of the latest health check; empty before the first."""


class LabObserver:
    """Observes a real lab, with one thread for health checks and one watcher process per node."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._samples: list[HealthSample] = []
        self._detector_events: list[DetectorEvent] = []
        self._facts: ClusterFacts = {}
        self._ended = threading.Event()
        self._watchers: dict[str, subprocess.Popen[str]] = {}
        names = [node.name for node in nodes.environment.nodes]
        self._threads = [threading.Thread(target=self._check_health, daemon=True)]
        self._threads += [threading.Thread(target=self._watch, args=(name,), daemon=True) for name in names]

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._ended.set()
        for process in list(self._watchers.values()):
            _close(process)
        for thread in self._threads:
            thread.join(timeout=JOIN_SECONDS)

    def health_samples(self) -> list[HealthSample]:
        return list(self._samples)

    def detector_events(self) -> list[DetectorEvent]:
        return list(self._detector_events)

    def facts(self) -> ClusterFacts:
        return self._facts

    def _check_health(self) -> None:
        while not self._ended.is_set():
            started = time.time()
            observation = observe(self._nodes, pause_seconds=CHECK_PAUSE_SECONDS)
            self._facts = observation.facts
            sample = health_sample(observation.verdict, started, time.time())
            self._samples.append(replace(sample, serving=serving_services(observation.facts)))
            self._ended.wait(CHECK_INTERVAL_SECONDS)

    def _watch(self, node: str) -> None:
        """Run a watcher on the node, and restart it if it exits, as when the node loses power."""
        while not self._ended.is_set():
            process = _start_watcher(node)
            self._watchers[node] = process
            if self._ended.is_set():
                # __exit__ may have run before the process was registered, and then would not close it.
                _close(process)
            assert process.stdout is not None
            for line in process.stdout:
                if len(self._detector_events) < MAX_DETECTOR_EVENTS:
                    self._detector_events.append(DetectorEvent(**json.loads(line)))
            _close(process)
            self._ended.wait(RESTART_SECONDS)


def health_sample(report: HealthReport, started: float, finished: float) -> HealthSample:
    """Summarize a health report as one line per problem, including its suggested command."""
    problems = []
    for finding in report.problems:
        text = f"{finding.state}: {finding.node or 'cluster'}: {finding.service}: {finding.reason}"
        problems.append(f"{text}; next: {finding.next_command}" if finding.next_command else text)
    return HealthSample(started, finished, report.state is State.HEALTHY, tuple(problems))


def serving_services(facts: ClusterFacts) -> frozenset[str]:
    """Return the services that at least one node provides."""
    nodes = [node for node in facts.values() if isinstance(node, NodeFacts)]
    return frozenset(service for service, faults in FAULTS.items() if any(map(faults.serves, nodes)))


def _start_watcher(node: str) -> subprocess.Popen[str]:
    source = Path(watcher.__file__).read_text(encoding="utf-8")
    program = ["python3", "-I", "-S", "-c", source, node, str(WATCHER_MAX_SECONDS), *WATCHED_PATHS]
    # In its own session, so that Ctrl-C reaches only the test run. The watcher exits when its standard input closes.
    return subprocess.Popen(
        exec_argv(node, program),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        start_new_session=True,
    )


def _close(process: subprocess.Popen[str]) -> None:
    with contextlib.suppress(OSError):
        if process.stdin is not None:
            process.stdin.close()
    try:
        process.wait(timeout=5)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
