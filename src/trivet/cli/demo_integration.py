# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/demo --integration``: a change on its way from a branch to production, by what a developer types."""

from __future__ import annotations

import http.client
import os
import shlex
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from trivet import api
from trivet.api import load_environment
from trivet.cli.converge import converge_environment
from trivet.cli.output import Output
from trivet.cli.probe import show_figures
from trivet.errors import ChangeHalted
from trivet.machines.lab import Lab
from trivet.model import Environment
from trivet.operations.deploy import PATIENCE_SECONDS
from trivet.operations.load_test import measured
from trivet.paths import shop_directory
from trivet.probe import ProbeReport

PROJECT = "shop"
PAGE, FILE = "/assets/story.txt", "pub/assets/story.txt"


def tell(name: str, rate: float, output: Output) -> ProbeReport:
    """Make a lab of one node with a grid machine, and have a change go from a branch to production on it.

    Args:
        name: of the lab.
        rate: requests per second of the probe, beside the last merge.

    Returns:
        what customers of production saw.

    Raises:
        TrivetError: a step failed.
    """
    with output.task("lab") as progress:
        Lab(name).up(load_environment("integration"), grid=1, integration=True, progress=progress)
    converge_environment(api.Environment.load(name), output)
    environment = load_environment(name)
    with tempfile.TemporaryDirectory(prefix="trivet-demo-") as folder:
        desk = _Desk(environment, Path(folder) / PROJECT, output)
        desk.chapter("Push the shop to main: it gets an environment, with services of its own")
        desk.changes("the first version")
        desk.git("push", "trivet", "main")
        desk.shows("main")
        desk.chapter("Branch it, with all its data")
        desk.grid("branch", "feature/offer", "main")
        desk.shows("feature/offer")
        desk.chapter("Change the branch: main stays as it is")
        desk.git("fetch", "--quiet", "trivet")
        desk.git("checkout", "--quiet", "-B", "feature/offer", "trivet/feature/offer")
        desk.changes("a better offer")
        desk.git("push", "trivet", "feature/offer")
        desk.shows("feature/offer")
        desk.shows("main")
        desk.chapter("Make staging of main, and merge the branch into it")
        desk.grid("branch", "staging", "main")
        desk.grid("environment", "merge", "feature/offer", "staging")
        desk.shows("staging")
        desk.chapter("Bring production what main has, then merge staging into it, while customers buy")
        desk.git("push", "trivet", "trivet/main:refs/heads/production")
        report, _none = measured(
            environment,
            rate,
            lambda _listener: desk.grid("environment", "merge", "staging", "production"),
            patience=PATIENCE_SECONDS,
            partial=lambda figures: show_figures(output, figures),
        )
        desk.says("production", environment.public_addresses[0], environment.domain)
        show_figures(output, report)
        desk.chapter("Who did what")
        desk.grid("activity", "list", "staging")
    return report


class _Desk:
    """A developer's: a clone of the shop, and a key that opens no machine."""

    def __init__(self, environment: Environment, folder: Path, output: Output) -> None:
        assert environment.grid is not None, "the lab has a grid machine"
        self._output = output
        self._folder = folder
        self._machine = environment.grid.address
        keys = Path(str(environment.grid.variables["ansible_ssh_private_key_file"])).parent
        known = f"UserKnownHostsFile={keys / 'known_hosts'}"
        options = [part for item in (known, "IdentitiesOnly=yes", "BatchMode=yes") for part in ("-o", item)]
        self._ssh = ["ssh", "-q", "-i", str(keys / "push_ed25519"), *options]
        shutil.copytree(shop_directory(), folder)
        self._done(["git", "init", "--quiet", "-b", "main"], "")
        self._done(["git", "remote", "add", "trivet", f"git@{self._machine}:{PROJECT}.git"], "")

    def chapter(self, title: str) -> None:
        """Begin a part of the story."""
        self._output.event("chapter", text=title, style="bold")

    def changes(self, text: str) -> None:
        """Change a file of the shop, and commit it."""
        (self._folder / FILE).write_text(f"{text}\n", encoding="utf-8")
        self._done(["git", "add", "--all"], "")
        self.git("commit", "--quiet", "--message", text)

    def git(self, *words: str) -> None:
        """Type a command of Git."""
        who = ["-c", "user.name=Demo", "-c", "user.email=demo@example.org"]
        self._done(["git", *who, *words], shlex.join(["git", *words]))

    def grid(self, *words: str) -> None:
        """Ask the grid machine for something."""
        asked = f"git@{self._machine}"
        self._done([*self._ssh, asked, *words], shlex.join(["ssh", asked, *words]))

    def shows(self, branch: str) -> None:
        """Ask for the page of a branch, as a browser does."""
        words = [*self._ssh, f"git@{self._machine}", "environment", "info", branch, "--json"]
        told = subprocess.run(words, capture_output=True, text=True, check=True, timeout=120).stdout
        self.says(branch, self._machine, told.partition('"host": "')[2].partition('"')[0])

    def says(self, what: str, address: str, host: str) -> None:
        """Tell what a host answers."""
        connection = http.client.HTTPConnection(address, timeout=60)
        connection.request("GET", PAGE, headers={"Host": host})
        text = connection.getresponse().read().decode(errors="replace").strip()
        self._output.event("page", text=f"  {what} shows “{text}”  ({host})")

    def _done(self, command: list[str], shown: str) -> None:
        """Run a command and tell what it says.

        Raises:
            ChangeHalted: it failed.
        """
        if shown:
            self._output.event("typed", text=f"$ {shown}", style="cyan")
        began = time.monotonic()
        environment = {**os.environ, "GIT_SSH_COMMAND": shlex.join(self._ssh)}
        with subprocess.Popen(
            command,
            cwd=self._folder,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
        ) as process:
            assert process.stdout is not None
            for line in process.stdout:
                if shown:
                    self._output.event("line", text=f"    {line.rstrip()}")
        if process.returncode != 0:
            raise ChangeHalted(f"`{shown or shlex.join(command)}` failed after {time.monotonic() - began:.0f} s")
