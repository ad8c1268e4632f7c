# SPDX-License-Identifier: GPL-3.0-or-later
"""The Hetzner fake backed by containers, and a command line that uses it.

TRIVET_HETZNER_LAB names the lab (default ``hetzner``). TRIVET_HETZNER_KEEP=1 keeps the lab, the project and the
inventory, so that a later run can continue at the test that ``-k`` selects.
"""

from __future__ import annotations

import json
import os
import pickle
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from tests.hetzner.api import TOKEN, Api, served
from tests.hetzner.containers import Containers

TIMEOUT_SECONDS = 3000


@dataclass(frozen=True)
class Operator:
    """Runs commands in a directory of the lab, against the fake API only."""

    api: Api
    ground: Containers

    @property
    def home(self) -> Path:
        return self.ground.lab.directory / "operator"

    def start(self, line: str) -> subprocess.Popen[str]:
        """Start a command with ``--json`` and the token on standard input. Its output goes to ``output.jsonl``."""
        self.home.mkdir(exist_ok=True)
        variables = {f"XDG_{name}_HOME": str(self.home / name.lower()) for name in ("CONFIG", "STATE")}
        variables |= {"HCLOUD_ENDPOINT": self.api.endpoint, "no_proxy": f"127.0.0.1,{os.environ.get('no_proxy', '')}"}
        with (self.home / "output.jsonl").open("w") as output:
            process = subprocess.Popen(
                [str(Path(sys.executable).with_name("trivet")), *line.split(), "--json"],
                cwd=self.home,
                env=os.environ | variables,
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=subprocess.STDOUT,
                text=True,
            )
        assert process.stdin is not None
        with process.stdin:
            process.stdin.write(f"{TOKEN}\n")
        return process

    def ended(self, process: subprocess.Popen[str], code: int = 0) -> str:
        """Wait for a command, check its exit code, and return its output."""
        try:
            process.wait(TIMEOUT_SECONDS)
        finally:
            process.kill()
        output = (self.home / "output.jsonl").read_text()
        assert process.returncode == code, output[-4000:]
        assert TOKEN not in output
        return output

    def run(self, line: str, code: int = 0) -> list[dict[str, Any]]:
        """Run a command and return its JSON lines. Any other line becomes ``{"error": line}``."""
        lines = self.ended(self.start(line), code).splitlines()
        return [json.loads(line) if line.startswith("{") else {"error": line} for line in lines]


@pytest.fixture(scope="module")
def operator() -> Iterator[Operator]:
    ground = Containers(os.environ.get("TRIVET_HETZNER_LAB", "hetzner"))
    api, port = Api(ground), 0
    saved = ground.lab.directory / "project.pickle"
    if saved.exists():
        port, api.project.last_id, api.project.things = pickle.loads(saved.read_bytes())
    try:
        with served(api, port):
            yield Operator(api, ground)
    finally:
        if os.environ.get("TRIVET_HETZNER_KEEP"):
            api.project.tick()
            saved.write_bytes(pickle.dumps((urlsplit(api.endpoint).port, api.project.last_id, api.project.things)))
        else:
            ground.take_down()
