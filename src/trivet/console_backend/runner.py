# SPDX-License-Identifier: GPL-3.0-or-later
"""Run an activity's command, and record its log and result. The runner outlives the backend that started it.

The backend locks the log and passes it on as standard error, so the activity never appears dead during the handoff.
"""

from __future__ import annotations

import fcntl
import json
import os
import re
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

from trivet.model.roles import USER_VARIABLE, encode_user
from trivet.node.common.memory_file import memory_file
from trivet.push.activity import ACTIVITY_VARIABLE, DONE, FAILED, Record, save
from trivet.text import read_lines

MAX_ERROR_LENGTH = 500
_ADDRESS = re.compile(r"(?i)[\da-f:]*::[\da-f:.]*|([\da-f]{1,4}:){6,7}[\da-f.]+|\d{1,3}(\.\d{1,3}){3}")


def mask_addresses(text: str) -> str:
    return _ADDRESS.sub("[address]", text)


def start(
    directory: Path,
    record: Record,
    command: Sequence[str],
    piped: str,
    *,
    scoped: bool,
    masked: bool,
    on_exit: Callable[[], None],
) -> None:
    """Start a command as an activity, and return once it no longer depends on this process.

    Args:
        piped: Its standard input, which never appears on disk or in the process list.
        scoped: Run it in its own systemd scope.
        masked: Keep IP addresses out of its log and its result, which viewers can read.
        on_exit: Called when it exits, if this process is still running.
    """
    scope = ["systemd-run", "--scope", "--quiet", "--collect", f"--unit=trivet-activity-{record.id}"] if scoped else []
    variables = {
        USER_VARIABLE: encode_user(record.by),
        ACTIVITY_VARIABLE: record.id,
        "NO_COLOR": "1",
        "PYTHONUNBUFFERED": "1",
    }
    job = {
        "directory": str(directory),
        "record": asdict(record),
        "words": list(command),
        "piped": piped,
        "masked": masked,
    }
    directory.mkdir(parents=True, exist_ok=True, mode=0o700)
    with (directory / f"{record.id}.log").open("ab") as log:
        fcntl.flock(log, fcntl.LOCK_EX)
        save(directory, record)
        process = subprocess.Popen(
            [*scope, sys.executable, "-P", "-m", __name__],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            env={**os.environ, **variables},
            start_new_session=True,
        )
    assert process.stdin is not None and process.stdout is not None
    # If the runner fails to start, the reason is in the log.
    with suppress(BrokenPipeError), process.stdin:
        process.stdin.write(json.dumps(job).encode())
    with process.stdout:
        process.stdout.readline()

    def reap() -> None:
        process.wait()
        on_exit()

    threading.Thread(target=reap, daemon=True).start()


def parse_error(lines: Sequence[str], code: int) -> tuple[str, str | None]:
    """Extract the error message and the next command from the output of a failed ``trivet``."""

    def last(mark: str) -> str | None:
        return next((line.removeprefix(mark) for line in reversed(lines) if line.startswith(mark)), None)

    return (last("error: ") or f"the command exited with code {code}")[:MAX_ERROR_LENGTH], last("  next: ")


def main() -> None:
    """Run the job that standard input describes."""
    job = json.load(sys.stdin)
    directory, record = Path(job["directory"]), Record(**job["record"])
    # On SIGTERM the command stops at a safe point, so keep logging its output until it does.
    signal.signal(signal.SIGTERM, lambda number, frame: None)
    last: deque[str] = deque(maxlen=50)
    with memory_file() as piped:
        piped.write(job["piped"].encode())
        piped.seek(0)
        command = subprocess.Popen(job["words"], stdin=piped, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    record.process = command.pid
    # Neither a stopped backend nor a full disk may interrupt a change.
    with suppress(OSError):
        save(directory, record)
    with suppress(OSError):
        os.write(sys.stdout.fileno(), b"\n")
    assert command.stdout is not None
    lines = read_lines(command.stdout)
    for line in map(mask_addresses, lines) if job.get("masked") else lines:
        last.append(line)
        with suppress(OSError):
            os.write(sys.stderr.fileno(), f"{line}\n".encode())
    code = command.wait()
    record.state, record.verdict = (FAILED, parse_error(last, code)[0]) if code else (DONE, "")
    record.ended = time.time()
    save(directory, record)


if __name__ == "__main__":
    main()
