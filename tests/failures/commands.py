# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the `trivet` command as an operator does, and stream its events."""

from __future__ import annotations

import json
import os
import queue
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from trivet.api import Environment, measured
from trivet.changes.report.summary import summarize_probe
from trivet.containers.exec import exec_argv
from trivet.machines.lab import LabState
from trivet.operations.load_test import REQUEST_TIMEOUT_SECONDS
from trivet.probe import ProbeReport
from trivet.results import ResultKind, save_results

RATE = 50.0
"""Requests per second during every change."""
STEP_SECONDS = 900.0


def trivet(*words: str, timeout: float = 900) -> subprocess.CompletedProcess[str]:
    """Run a command that must succeed."""
    result = subprocess.run(
        ["trivet", *words], capture_output=True, text=True, timeout=timeout, stdin=subprocess.DEVNULL
    )
    assert result.returncode == 0, f"trivet {' '.join(words)}: {result.returncode}\n{result.stdout}\n{result.stderr}"
    return result


def trivet_json(*words: str, code: int = 0) -> Any:
    """Run a command with `--json`, which must exit with the code, and return its last line."""
    result = subprocess.run(["trivet", *words, "--json"], capture_output=True, text=True, timeout=120)
    assert result.returncode == code, f"trivet {' '.join(words)}: {result.returncode}\n{result.stdout}\n{result.stderr}"
    return json.loads(result.stdout.splitlines()[-1])


def page_statuses(lab: LabState, path: str) -> set[int]:
    """Request a path once at every gateway address."""
    statuses = set()
    for address in lab.gateways:
        with closing(HTTPConnection(address, timeout=10)) as connection:
            connection.request("GET", path)
            statuses.add(connection.getresponse().status)
    return statuses


def healthy(env: str) -> bool:
    """Return whether `trivet status` reports a healthy environment."""
    return subprocess.run(["trivet", "status", env, "--fresh"], capture_output=True, timeout=120).returncode == 0


def incus(*words: str) -> str:
    """Run an Incus command that must succeed, and return its standard output."""
    return subprocess.run(["incus", *words], check=True, capture_output=True, text=True, timeout=180).stdout


def on(node: str, script: str) -> str:
    """Run a shell script on a node, bypassing Trivet."""
    command = exec_argv(node, ["sh", "-c", script])
    return subprocess.run(command, check=True, capture_output=True, text=True, timeout=180).stdout


class Run:
    """A running `trivet` command, whose JSON lines are read as events."""

    def __init__(self, *words: str, environment: Mapping[str, str] | None = None) -> None:
        self.words = words
        self.events: list[dict[str, Any]] = []
        self._fresh: queue.Queue[dict[str, Any] | None] = queue.Queue()
        self._errors: list[str] = []
        self.process = subprocess.Popen(
            ["trivet", *words, "--json"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env={**os.environ, **(environment or {})},
        )
        self._readers = [threading.Thread(target=read, daemon=True) for read in (self._read, self._read_errors)]
        for reader in self._readers:
            reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            event = json.loads(line)
            self.events.append(event)
            self._fresh.put(event)
        self._fresh.put(None)

    def _read_errors(self) -> None:
        assert self.process.stderr is not None
        self._errors.extend(self.process.stderr)

    @property
    def error(self) -> str:
        """Its standard error, as one line."""
        return " ".join("".join(self._errors).split())

    def until(self, event: str, seconds: float = STEP_SECONDS, **values: str) -> dict[str, Any]:
        """Wait for the next event of this kind that has these values."""
        deadline = time.monotonic() + seconds
        while True:
            received = self._fresh.get(timeout=max(0.1, deadline - time.monotonic()))
            assert received is not None, f"{self.words} ended before {event} {values}: {self.error}"
            if received["event"] == event and all(received.get(key) == value for key, value in values.items()):
                return received

    def kill(self) -> float:
        """Send SIGKILL, and return the time in epoch seconds."""
        self.process.send_signal(signal.SIGKILL)
        at = time.time()
        self.process.wait(timeout=30)
        return at

    def ended(self, seconds: float = STEP_SECONDS) -> int:
        """Wait for the command to end, and return its exit code."""
        code = self.process.wait(timeout=seconds)
        for reader in self._readers:
            reader.join(timeout=30)
        return code


def measure(
    environment: Environment, work: Callable[[], None], patience: float = REQUEST_TIMEOUT_SECONDS
) -> ProbeReport:
    """Run ``work`` while the probe requests all gateway addresses. ``patience`` is the request timeout in seconds."""
    report, _ = measured(environment.description, RATE, lambda _listener: work(), patience=patience)
    return report


def record(what: str, report: ProbeReport) -> None:
    """Save the results of a scenario, if $TRIVET_RESULTS names a directory."""
    save_results(ResultKind.BROKEN_CHANGE, {"what": what, **summarize_probe(report)})


def describe_failures(report: ProbeReport) -> str:
    """Return the failed requests as text. pytest truncates an assertion message of any other type."""
    return "\n".join(map(str, [report.total.failures_by_kind, *report.failures]))


def sizes(env: str) -> set[tuple[int, int]]:
    """Return the CPUs and MiB of the lab's nodes, excluding grid machines."""
    nodes = json.loads(trivet("lab", "status", env, "--json").stdout)["nodes"]
    return {(node["cpus"], node["memory_mib"]) for node in nodes if not node["name"].startswith(f"{env}-grid")}
