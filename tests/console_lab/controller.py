# SPDX-License-Identifier: GPL-3.0-or-later
"""Run ``trivet console ENV`` and use it as an operator."""

from __future__ import annotations

import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from playwright.sync_api import expect

from tests.console.browsing import Visitor, chromium, visiting
from tests.console.stage import free_port
from trivet.machines.lab import LabState

CHANGE_SECONDS = 2400


class Console:
    def __init__(self, name: str) -> None:
        self.name, self.port = name, free_port()

    def start(self) -> str:
        command = ["trivet", "console", self.name, "--port", str(self.port)]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True)
        return self.process.stdout.readline().strip()

    def end(self, by: signal.Signals) -> int:
        os.killpg(self.process.pid, by)
        return self.process.wait(60)

    @contextmanager
    def visited(self) -> Iterator[Visitor]:
        """Start the console, and sign in with a browser."""
        link = self.start()
        try:
            with chromium() as browser, visiting(browser, link) as visitor:
                expect(visitor.page.locator("#services")).to_contain_text("database")
                yield visitor
        finally:
            code = self.end(signal.SIGINT)
        assert code == 0


def plan_upscale(operator: Visitor, name: str) -> None:
    """Plan an upscale to TRIVET_CONSOLE_SIZE. The default is 12 for a lab of size 6, and otherwise 6."""
    size = os.environ.get("TRIVET_CONSOLE_SIZE") or ("12" if LabState.load(name).size == "6" else "6")
    operator.press("Changes")
    operator.press("Upscale")
    operator.enter("Size", size)
    operator.press("Show the plan", "button")
    assert f"Plan: resize to size {size}" in operator.page.inner_text("main")
