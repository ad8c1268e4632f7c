# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/demo --integration``: take a change from a branch to production with a developer's commands."""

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
from trivet.cli.probe import show_probe_result
from trivet.errors import ChangeHalted
from trivet.machines.lab import Lab
from trivet.model import Environment
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS
from trivet.operations.load_test import measured
from trivet.paths import shop_directory
from trivet.probe import ProbeReport

PROJECT = "shop"
PAGE, FILE = "/assets/story.txt", "pub/assets/story.txt"


def run(name: str, rate: float, output: Output) -> ProbeReport:
    """Create a lab with one node and a grid machine, and take a change from a branch to production.

    Return the report of the probe, which sends ``rate`` requests per second during the last merge.
    """
    Lab(name).up(load_environment("integration"), grid=1, integration=True, progress=output.task("lab"))
    converge_environment(api.Environment.load(name), output)
    environment = load_environment(name)
    with tempfile.TemporaryDirectory(prefix="trivet-demo-") as directory:
        workstation = _Workstation(environment, Path(directory) / PROJECT, output)
        workstation.print_heading("Push the shop to main, which gets an environment with its own services")
        workstation.commit_change("the first version")
        workstation.git("push", "trivet", "main")
        workstation.print_branch_page("main")
        workstation.print_heading("Create a branch with a copy of the data")
        workstation.grid("branch", "feature/offer", "main")
        workstation.print_branch_page("feature/offer")
        workstation.print_heading("Change the branch without affecting main")
        workstation.git("fetch", "--quiet", "trivet")
        workstation.git("checkout", "--quiet", "-B", "feature/offer", "trivet/feature/offer")
        workstation.commit_change("a better offer")
        workstation.git("push", "trivet", "feature/offer")
        workstation.print_branch_page("feature/offer")
        workstation.print_branch_page("main")
        workstation.print_heading("Create staging from main, and merge the branch into it")
        workstation.grid("branch", "staging", "main")
        workstation.grid("environment", "merge", "feature/offer", "staging")
        workstation.print_branch_page("staging")
        workstation.print_heading("Deploy main to production, then merge staging into it under load")
        workstation.git("push", "trivet", "trivet/main:refs/heads/production")
        report, _result = measured(
            environment,
            rate,
            lambda _listener: workstation.grid("environment", "merge", "staging", "production"),
            patience=DEPLOY_TIMEOUT_SECONDS,
            partial=lambda partial_report: show_probe_result(output, partial_report),
        )
        workstation.print_page("production", environment.public_addresses[0], environment.domain)
        show_probe_result(output, report)
        workstation.print_heading("List the activities")
        workstation.grid("activity", "list", "staging")
    return report


class _Workstation:
    """A developer's workstation: a clone of the shop, and a push key without shell access."""

    def __init__(self, environment: Environment, directory: Path, output: Output) -> None:
        assert environment.grid is not None, "the lab has a grid machine"
        self._output = output
        self._directory = directory
        self._machine = environment.grid.address
        keys = Path(str(environment.grid.variables["ansible_ssh_private_key_file"])).parent
        known_hosts = f"UserKnownHostsFile={keys / 'known_hosts'}"
        options = [part for item in (known_hosts, "IdentitiesOnly=yes", "BatchMode=yes") for part in ("-o", item)]
        self._ssh = ["ssh", "-q", "-i", str(keys / "push_ed25519"), *options]
        shutil.copytree(shop_directory(), directory)
        self._run(["git", "init", "--quiet", "-b", "main"], "")
        self._run(["git", "remote", "add", "trivet", f"git@{self._machine}:{PROJECT}.git"], "")

    def print_heading(self, title: str) -> None:
        self._output.event("chapter", text=title, style="bold")

    def commit_change(self, text: str) -> None:
        """Change a file of the shop, and commit it."""
        (self._directory / FILE).write_text(f"{text}\n", encoding="utf-8")
        self._run(["git", "add", "--all"], "")
        self.git("commit", "--quiet", "--message", text)

    def git(self, *words: str) -> None:
        identity = ["-c", "user.name=Demo", "-c", "user.email=demo@example.org"]
        self._run(["git", *identity, *words], shlex.join(["git", *words]))

    def grid(self, *words: str) -> None:
        """Run a command on the grid machine over SSH."""
        destination = f"git@{self._machine}"
        self._run([*self._ssh, destination, *words], shlex.join(["ssh", destination, *words]))

    def print_branch_page(self, branch: str) -> None:
        argv = [*self._ssh, f"git@{self._machine}", "environment", "info", branch, "--json"]
        info = subprocess.run(argv, capture_output=True, text=True, check=True, timeout=120).stdout
        self.print_page(branch, self._machine, info.partition('"host": "')[2].partition('"')[0])

    def print_page(self, name: str, address: str, host: str) -> None:
        connection = http.client.HTTPConnection(address, timeout=60)
        connection.request("GET", PAGE, headers={"Host": host})
        text = connection.getresponse().read().decode(errors="replace").strip()
        self._output.event("page", text=f"  {name} shows “{text}”  ({host})")

    def _run(self, command: list[str], shown: str) -> None:
        """Run a command, and raise ChangeHalted if it fails. Unless ``shown`` is empty, print it and the output."""
        if shown:
            self._output.event("typed", text=f"$ {shown}", style="cyan")
        started = time.monotonic()
        environment = {**os.environ, "GIT_SSH_COMMAND": shlex.join(self._ssh)}
        with subprocess.Popen(
            command,
            cwd=self._directory,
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
            raise ChangeHalted(f"`{shown or shlex.join(command)}` failed after {time.monotonic() - started:.0f} s")
