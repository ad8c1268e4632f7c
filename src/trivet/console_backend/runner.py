# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the command of an activity, keeps its log and its end. It outlives the desk that started it.

The desk locks the log and hands it on as standard error, so there is no moment in which the activity looks dead.
"""

from __future__ import annotations

import fcntl
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from trivet.model.roles import PERSON_VARIABLE, to_variable
from trivet.push.activity import DONE, FAILED, KEPT_VARIABLE, Record, save
from trivet.text import lines_of

LONGEST_VERDICT = 500


def start(
    directory: Path, record: Record, words: Sequence[str], piped: str, *, scoped: bool, ended: Callable[[], None]
) -> None:
    """Have a command run as an activity. Returns when the end of this process cannot harm it any more.

    Args:
        piped: its standard input, which no disk and no list of processes sees.
        scoped: in a unit of systemd of its own.
        ended: called then, if this process still lives.
    """
    scope = ["systemd-run", "--scope", "--quiet", "--collect", f"--unit=trivet-activity-{record.id}"] if scoped else []
    given = {
        PERSON_VARIABLE: to_variable(record.by),
        KEPT_VARIABLE: record.id,
        "NO_COLOR": "1",
        "PYTHONUNBUFFERED": "1",
    }
    job = {"directory": str(directory), "record": asdict(record), "words": list(words), "piped": piped}
    directory.mkdir(parents=True, exist_ok=True, mode=0o700)
    with (directory / f"{record.id}.log").open("ab") as log:
        fcntl.flock(log, fcntl.LOCK_EX)
        save(directory, record)
        process = subprocess.Popen(
            [*scope, sys.executable, "-P", "-m", __name__],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            env={**os.environ, **given},
            start_new_session=True,
        )
    assert process.stdin is not None and process.stdout is not None
    # If it does not start, its log says why.
    with suppress(BrokenPipeError), process.stdin:
        process.stdin.write(json.dumps(job).encode())
    with process.stdout:
        process.stdout.readline()

    def reap() -> None:
        process.wait()
        ended()

    threading.Thread(target=reap, daemon=True).start()


def complaint(lines: Sequence[str], code: int) -> tuple[str, str | None]:
    """The message and the next command in the last lines of a ``trivet`` that failed."""

    def last(mark: str) -> str | None:
        return next((line.removeprefix(mark) for line in reversed(lines) if line.startswith(mark)), None)

    return (last("error: ") or f"it ended with exit code {code}")[:LONGEST_VERDICT], last("  next: ")


def main() -> None:
    """Do the job on standard input."""
    job = json.load(sys.stdin)
    directory, record = Path(job["directory"]), Record(**job["record"])
    # When its unit is stopped, the command ends where it is safe, and has to be heard until then.
    signal.signal(signal.SIGTERM, lambda number, frame: None)
    last: deque[str] = deque(maxlen=50)
    with os.fdopen(os.memfd_create("input"), "w+b") as piped:
        piped.write(job["piped"].encode())
        piped.seek(0)
        command = subprocess.Popen(job["words"], stdin=piped, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    record.process = command.pid
    # Neither a desk that is gone nor a full disk may break a change off.
    with suppress(OSError):
        save(directory, record)
    with suppress(OSError):
        os.write(sys.stdout.fileno(), b"\n")
    assert command.stdout is not None
    for line in lines_of(command.stdout):
        last.append(line)
        with suppress(OSError):
            os.write(sys.stderr.fileno(), f"{line}\n".encode())
    code = command.wait()
    record.state, record.verdict = (FAILED, complaint(last, code)[0]) if code else (DONE, "")
    record.ended = time.time()
    save(directory, record)


if __name__ == "__main__":
    main()
