# SPDX-License-Identifier: GPL-3.0-or-later
"""`python -m trivet.probe URL…`: run the probe as a process that writes its events as JSON lines.

SIGINT, SIGTERM or the end of the control input stops the load. The probe then waits for in-flight requests and verifies
the orders, unless the same signal arrives again. The last line is always the report.
Exit status: 0 if nothing failed, 1 if something failed, 2 if the probe could not start.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import signal
import sys
import threading
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TextIO

from trivet.errors import TrivetError
from trivet.node.common.limits import raise_open_file_limit
from trivet.probe.arguments import parser, settings_from
from trivet.probe.probe import Probe
from trivet.probe.report import Json, ProbeReport
from trivet.probe.settings import ProbeSettings

SPARE_FILE_DESCRIPTORS = 64


def main(arguments: Sequence[str] | None = None) -> int:
    try:
        options = parser().parse_args(arguments)
        settings = settings_from(options)
        raise_open_file_limit(settings.max_in_flight + settings.clients + SPARE_FILE_DESCRIPTORS)
        if options.events == "-":
            report = asyncio.run(_run(settings, sys.stdout, options.control))
        else:
            with Path(options.events).open("w", encoding="utf-8") as events:
                report = asyncio.run(_run(settings, events, options.control))
    except (TrivetError, OSError) as error:
        print(f"probe: {error}", file=sys.stderr)
        return 2
    return 0 if report.ok else 1


async def _run(settings: ProbeSettings, events: TextIO, control: bool) -> ProbeReport:
    def listen(event: Json) -> None:
        # Flush each complete line, so that a reader following the file sees it immediately.
        events.write(json.dumps(event, separators=(",", ":")) + "\n")
        events.flush()

    probe = Probe(settings, listen)
    loop = asyncio.get_running_loop()
    received: set[int] = set()

    def on_signal(number: int) -> None:
        if number in received:
            probe.hurry()
        received.add(number)
        probe.stop()

    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, on_signal, number)
    if control:
        threading.Thread(target=_read_commands, args=(loop, probe), daemon=True).start()
    return await probe.run()


def _read_commands(loop: asyncio.AbstractEventLoop, probe: Probe) -> None:
    """Execute commands from standard input. At end of input the parent process is gone, so stop the load.

    Uses os.read, because a thread blocked on sys.stdin would hold its lock during interpreter shutdown.
    """
    pending = b""
    while data := os.read(0, 4096):
        *lines, pending = (pending + data).split(b"\n")
        for line in lines:
            command, _, name = line.decode("utf-8", "replace").partition(" ")
            if command == "mark" and name:
                _call_in_loop(loop, partial(probe.mark, name))
            elif command == "stop":
                _call_in_loop(loop, probe.stop)
            elif command == "hurry":
                _call_in_loop(loop, probe.hurry)
    _call_in_loop(loop, probe.stop)


def _call_in_loop(loop: asyncio.AbstractEventLoop, action: Callable[[], None]) -> None:
    with contextlib.suppress(RuntimeError):  # the event loop may already be closed
        loop.call_soon_threadsafe(action)


if __name__ == "__main__":
    sys.exit(main())
