# SPDX-License-Identifier: GPL-3.0-or-later
"""The program that ``trivet.commerce.reload`` runs on the node. It uses only the standard library."""

from __future__ import annotations

import json
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

MARKER_DIRECTORY = Path("/etc/trivet/pending-reload")
"""Where ``trivet.commerce.files`` writes its pending-reload markers."""
CONTROL_GROUPS = (Path("/sys/fs/cgroup/system.slice"), Path("/sys/fs/cgroup/systemd/system.slice"))
PROCESSES = Path("/proc")
POLL_SECONDS = 0.1
CLOCK_TOLERANCE_SECONDS = 1.0
"""Allowed error in a process start time, which is counted in ticks since boot."""
EX_TEMPFAIL = 75
"""Exit code with which a script defers its reload. The marker is kept, and the task does not fail."""
NOT_RUNNING = ("inactive", "failed", "unknown")


class ReloadError(Exception):
    """A service did not apply its changed configuration."""


class Service:
    """A service that may have a pending reload."""

    def __init__(self, entry: dict[str, Any], *, check_mode: bool) -> None:
        self.name: str = entry["name"]
        self.unit: str = entry["unit"] or f"{self.name}.service"
        self.verb: str = entry["verb"]
        self.script: str | None = entry["script"]
        self.force: bool = entry["force"]
        self.files: list[str] = entry["files"]
        self.new_process: bool = entry["new_process"]
        self.timeout: float = entry["timeout_seconds"]
        self.check_mode = check_mode
        self.marker: Path = MARKER_DIRECTORY / self.name

    def reload_reason(self) -> str | None:
        """Return why the service must be reloaded, or None."""
        if self.marker.exists():
            return "marked"
        if self.force:
            return "forced"
        if self.script is None and (newer := self.newer_files()):
            return f"older than {', '.join(newer)}"
        return None

    def newer_files(self) -> list[str]:
        """Return the files that were modified after the unit's newest process started."""
        if not self.files:
            return []
        start_times = [started for _pid, started in self.processes()]
        if not start_times:
            return []
        newest = time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) + max(start_times) / os.sysconf("SC_CLK_TCK")
        return [path for path in self.files if modification_time(path) > newest + CLOCK_TOLERANCE_SECONDS]

    def apply(self) -> str | None:
        """Reload the service and remove its marker. Return what was done, or None if nothing was.

        Raises:
            ReloadError: The reload failed. The marker is kept.
        """
        # Read the marker first, so that a change made during the reload stays pending.
        before_reload = self.read_marker()
        if self.script is not None:
            if not self.run_script(self.script):
                return None
            done = f"ran the command of {self.name}"
        elif unit_state(self.unit) in NOT_RUNNING:
            # It reads its configuration when it starts.
            done = None
        else:
            done = self.run_verb()
        if not self.check_mode and self.read_marker() == before_reload:
            self.marker.unlink(missing_ok=True)
        return done

    def read_marker(self) -> bytes | None:
        """Return the marker's content, or None if there is no marker."""
        try:
            return self.marker.read_bytes()
        except FileNotFoundError:
            return None

    def run_script(self, script: str) -> bool:
        """Run the service's reload script. Return False if it deferred the reload."""
        return self.check_mode or run(["/bin/sh", "-ec", script], self.name) != EX_TEMPFAIL

    def run_verb(self) -> str:
        """Reload or restart the unit, and wait for it to complete."""
        if not self.check_mode:
            if unit_property(self.unit, "NeedDaemonReload") == "yes":
                run(["systemctl", "daemon-reload"], self.name)
            before = self.processes()
            run(["systemctl", self.verb, "--", self.unit], self.name)
            self.wait("become active again", lambda: unit_state(self.unit) == "active")
            if self.new_process and self.verb == "reload":
                self.wait("start a new process", lambda: bool(self.processes() - before))
        return f"{self.verb} {self.unit}"

    def wait(self, description: str, condition: Callable[[], bool]) -> None:
        """Wait for a condition, raising ReloadError on timeout."""
        deadline = time.monotonic() + self.timeout
        while not condition():
            if time.monotonic() > deadline:
                raise ReloadError(
                    f"{self.name}: {self.unit} did not {description} within {self.timeout:.0f} s "
                    f"after the {self.verb}; see journalctl -u {self.unit}"
                )
            time.sleep(POLL_SECONDS)

    def processes(self) -> set[tuple[int, int]]:
        """Return the unit's processes as (PID, start time in ticks since boot), which distinguishes a reused PID."""
        entries = set()
        for directory in CONTROL_GROUPS:
            for pid in read_pids(directory / self.unit / "cgroup.procs"):
                started = start_ticks(pid)
                if started is not None:
                    entries.add((pid, started))
        return entries


def read_pids(path: Path) -> list[int]:
    """Return the PIDs in a cgroup.procs file."""
    try:
        return [int(word) for word in path.read_text().split()]
    except OSError:
        return []


def start_ticks(pid: int) -> int | None:
    """Return a process's start time in ticks since boot, or None if it has exited."""
    try:
        # The command name, in parentheses, may contain any character.
        return int((PROCESSES / str(pid) / "stat").read_text().rpartition(")")[2].split()[19])
    except (OSError, IndexError, ValueError):
        return None


def modification_time(path: str) -> float:
    """Return a file's modification time, or 0 if it does not exist."""
    try:
        return os.stat(path).st_mtime
    except OSError:
        return 0.0


def unit_state(unit: str) -> str:
    """Return the unit's systemd state, such as active, reloading, inactive or failed."""
    process = subprocess.run(["systemctl", "is-active", "--", unit], capture_output=True, text=True, check=False)
    return process.stdout.strip() or "unknown"


def unit_property(unit: str, name: str) -> str:
    command = ["systemctl", "show", f"--property={name}", "--value", "--", unit]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def run(argv: list[str], name: str) -> int:
    """Run a command and return 0 or EX_TEMPFAIL. Raise ReloadError for any other exit code."""
    process = subprocess.run(
        argv,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        check=False,
    )
    if process.returncode not in (0, EX_TEMPFAIL):
        message = process.stdout.strip() or f"exit code {process.returncode}"
        raise ReloadError(f"{name} did not apply its changed configuration: {message}")
    return process.returncode


def main(arguments: dict[str, Any]) -> None:
    """Perform the pending reloads in order, and print the action's result as one line of JSON.

    A service that fails keeps its marker, and the others are still reloaded.
    """
    done: list[str] = []
    errors: list[str] = []
    for entry in arguments["services"]:
        service = Service(entry, check_mode=arguments["check_mode"])
        if service.reload_reason() is None:
            continue
        try:
            if message := service.apply():
                done.append(message)
        except (ReloadError, OSError) as error:
            errors.append(str(error))
    result: dict[str, Any] = {"changed": bool(done), "done": done}
    if errors:
        result |= {"failed": True, "msg": "; ".join(errors)}
    print(json.dumps(result))
