# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the probe in a separate process, so that the caller's work cannot affect its timing."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import Self

from trivet.node.common.wait import attempts
from trivet.probe.arguments import to_arguments
from trivet.probe.failures import ProbeError
from trivet.probe.report import Json, LiveStats, ProbeReport
from trivet.probe.settings import ProbeSettings

START_SECONDS = 30.0
POLL_SECONDS = 0.05
KILL_SECONDS = 5.0
SPARE_SECONDS = 30.0


class BackgroundProbe:
    """Runs `python -m trivet.probe` and reads its events.

    The process has its own session, so Ctrl-C reaches only the caller, which can then call `stop` and get the full
    report. The probe stops by itself if the caller dies.

    Not thread-safe.
    """

    def __init__(self, settings: ProbeSettings, events: Path) -> None:
        """Write events to the file `events`, replacing it, and standard error to the same path with suffix `.err`."""
        self.events = events
        self._settings = settings
        self._process: subprocess.Popen[bytes] | None = None
        self._stderr_path = events.with_suffix(".err")
        self._position = 0
        self._live = LiveStats(phase=settings.phase)
        self._started = False
        self._report: ProbeReport | None = None

    def start(self) -> None:
        """Start the process and wait until the load is running.

        Raises:
            ProbeError: the probe did not start, for example because it found no shop.
        """
        if self._process is not None:
            raise RuntimeError("the probe has already been started")
        self.events.parent.mkdir(parents=True, exist_ok=True)
        self.events.write_bytes(b"")
        command = [sys.executable, "-m", "trivet.probe", f"--events={self.events}", "--control"]
        with self._stderr_path.open("wb") as stderr:
            self._process = subprocess.Popen(
                [*command, *to_arguments(self._settings)],
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=stderr,
                env={**os.environ, "PYTHONPATH": _python_path()},
                start_new_session=True,
                bufsize=0,
            )
        try:
            self._wait_for_start()
        except BaseException:
            self._kill()
            self._release()
            raise

    @property
    def running(self) -> bool:
        """Whether the process is running. It exits after the configured duration."""
        return self._process is not None and self._process.poll() is None

    def live(self) -> LiveStats:
        """Return the latest statistics, at most a second old. Never blocks."""
        self._read_events()
        return self._live

    def mark(self, phase: str) -> None:
        """Assign requests scheduled from now on to `phase`. Ignored after the run has ended."""
        if not phase or not phase.isprintable():
            raise ValueError(f"{phase!r} is not a valid phase name")
        self._command(f"mark {phase}")

    def stop(self, *, hurry: bool = False) -> ProbeReport:
        """Stop the load and return the report. Later calls return the same report.

        Waits for in-flight requests and order verification, unless `hurry` is set. After a KeyboardInterrupt the
        process is still running, and this can be called again.

        Raises:
            ProbeError: the process exited without a report.
        """
        if self._report is not None:
            return self._report
        if self._process is None:
            raise RuntimeError("the probe was not started")
        self._command("hurry" if hurry else "stop")
        try:
            self._process.wait(self._settings.timeout + self._settings.verify_timeout + SPARE_SECONDS)
        except subprocess.TimeoutExpired:
            self._kill()
        self._read_events()
        self._release()
        if self._report is None:
            raise ProbeError(f"the probe exited without a report: {self._last_error()}")
        return self._report

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_error: object) -> None:
        if self._process is not None:
            self.stop(hurry=kind is not None)

    def _wait_for_start(self) -> None:
        for _ in attempts(START_SECONDS + self._settings.timeout, POLL_SECONDS):
            ended = not self.running
            self._read_events()
            if self._started:
                return
            if ended:
                break
        raise ProbeError(f"the probe did not start: {self._last_error()}")

    def _read_events(self) -> None:
        with self.events.open("rb") as lines:
            lines.seek(self._position)
            for line in lines:
                if not line.endswith(b"\n"):
                    break  # incomplete line: read it next time
                self._position += len(line)
                self._handle_event(json.loads(line))

    def _handle_event(self, event: Json) -> None:
        match event.pop("event"):
            case "started":
                self._started = True
            case "live":
                self._live = LiveStats(**event)
            case "mark":
                self._live = replace(self._live, phase=event["phase"])
            case "report":
                self._report = ProbeReport.from_json(event["report"])

    def _command(self, line: str) -> None:
        if self._process is None or self._process.stdin is None:
            raise RuntimeError("the probe was not started")
        with contextlib.suppress(BrokenPipeError):  # it may have exited after writing its report
            self._process.stdin.write(line.encode() + b"\n")

    def _last_error(self) -> str:
        output = self._stderr_path.read_text("utf-8", "replace").strip()
        return output.splitlines()[-1].removeprefix("probe: ") if output else "no message"

    def _kill(self) -> None:
        if self._process is not None and self.running:
            self._process.terminate()
            try:
                self._process.wait(KILL_SECONDS)
            except subprocess.TimeoutExpired:
                self._process.kill()
                self._process.wait()

    def _release(self) -> None:
        if self._process is not None and self._process.stdin is not None:
            self._process.stdin.close()


def _python_path() -> str:
    """Return a PYTHONPATH with which the child imports this same package, even from an uninstalled checkout."""
    package_root = str(Path(__file__).resolve().parents[2])
    return os.pathsep.join(filter(None, (package_root, os.environ.get("PYTHONPATH"))))
