# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab for a Magento repository, created and operated through the command line."""

from __future__ import annotations

import errno
import http.client
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from email.message import Message
from pathlib import Path
from typing import Any

import yaml

from tests import package_repository
from tests.failures.store import PORT as STORE_PORT
from tests.templates.edge import UNVERIFIED
from trivet.api import load_environment
from trivet.containers.machine import install_packages
from trivet.containers.state import FILE as STATE_FILE
from trivet.machines.lab import LabState
from trivet.operations.new_inventory import EnvironmentKind
from trivet.operations.project_lab import DOMAIN, build_variables, check_before_lab
from trivet.paths import labs_directory
from trivet.release.project import check
from trivet.release.project.shop.versions import ALLOW_UNLISTED

KEPT_LAB = os.environ.get("TRIVET_MAGENTO_LAB", "")
COMMAND_SECONDS = 3600
ADMINISTRATOR = {
    "ADMIN_EMAIL": "owner@example.com",
    "ADMIN_USERNAME": "owner",
    "ADMIN_PASSWORD": "only-for-labs-4711",
    "ADMIN_URL": "backoffice",
}
LOGS = ("error", "php", "cron", "exception.log", "system.log")


@dataclass(frozen=True)
class Result:
    """Exit code and output of a command."""

    code: int
    stdout: str
    stderr: str

    @property
    def text(self) -> str:
        """All output, without the line breaks of wrapping."""
        return " ".join(f"{self.stdout} {self.stderr}".split())

    def event(self, kind: str) -> dict[str, Any]:
        """Return the last JSON event of a kind."""
        events = [json.loads(line) for line in self.stdout.splitlines()]
        return [event for event in events if event.get("event") == kind][-1]


def trivet(*arguments: str | Path, succeeds: bool | None = True, stdin: str = "") -> Result:
    """Run a command, and print its output for the report of a failed test."""
    print(time.strftime("%T"), "$ trivet", " ".join(map(str, arguments))[:200], flush=True)
    command = [Path(sys.executable).with_name("trivet"), *arguments]
    process = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=COMMAND_SECONDS)
    result = Result(process.returncode, process.stdout, process.stderr)
    print(*(line[:400] for line in (result.stdout + result.stderr).splitlines()[-80:]), sep="\n", flush=True)
    assert succeeds in (None, result.code == 0), f"trivet {arguments[0]} exited with {result.code}: {result.stderr}"
    return result


def wait_for(condition: Callable[[], object], seconds: float, what: str) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"timed out after {seconds} s waiting for {what}"
        time.sleep(3)


@dataclass(frozen=True)
class Response:
    """An HTTP response of the shop."""

    status: int
    headers: Message
    body: bytes

    @property
    def text(self) -> str:
        assert self.status == 200, (self.status, self.headers.get("Location"), self.body[:1000])
        return self.body.decode()

    def json(self) -> Any:
        return json.loads(self.text)


@dataclass(frozen=True)
class ShopLab:
    """A converged lab, and the copy of the repository that is deployed to it."""

    name: str
    project: Path

    @property
    def state(self) -> LabState:
        return LabState.load(self.name)

    def is_live(self) -> bool:
        result = trivet("release", "list", self.name, "--json", succeeds=None)
        return result.code == 0 and any(node["current"] for node in json.loads(result.stdout)["nodes"].values())

    def deploy(self, *, succeeds: bool = True) -> Result:
        return trivet("deploy", self.name, self.project, "--yes", "--json", succeeds=succeeds)

    def change(self, command: str, *options: str) -> Result:
        return trivet(*command.split(), self.name, *options, "--yes", "--json")

    def run(self, *command: str) -> str:
        """Run a command in the application."""
        return trivet("ssh", self.name, "--", *command).stdout

    def sql(self, statement: str) -> list[str]:
        """Run a statement and return its rows, without the header."""
        return trivet("db", "sql", self.name, statement).stdout.splitlines()[1:]

    def request(
        self, target: str, body: object = None, *, gateway: int = 0, headers: Mapping[str, str] | None = None
    ) -> Response:
        """GET, or POST a JSON body."""
        headers = {"Host": DOMAIN, **({} if body is None else {"Content-Type": "application/json"}), **(headers or {})}
        connection = http.client.HTTPSConnection(self.state.gateways[gateway], context=UNVERIFIED, timeout=180)
        with closing(connection):
            connection.request(
                *(("GET", target, None) if body is None else ("POST", target, json.dumps(body))), headers
            )
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read())

    def back_up(self) -> str:
        """Create a backup once no scheduled one is running, and return its id."""
        deadline = time.monotonic() + 600
        while (result := trivet("backup", "create", self.name, "--json", succeeds=None)).code:
            assert "a backup is already running" in result.text and time.monotonic() < deadline, result.text
            time.sleep(5)
        return str(json.loads(result.stdout.splitlines()[-1])["id"])

    def print_logs(self) -> None:
        trivet("status", self.name, succeeds=None)
        for log in LOGS:
            trivet("logs", self.name, log, "--lines", "20", succeeds=None)


@contextmanager
def shop_lab(
    default_name: str, project: Path, kind: EnvironmentKind, folder: Path, *, suffix: str = "", grid: bool = False
) -> Iterator[ShopLab]:
    """Create a lab and remove it afterwards; or reuse and keep the one that TRIVET_MAGENTO_LAB names.

    Args:
        suffix: Ends the name of a test's second lab.
        grid: Adds a grid machine, which also stores the backups.
    """
    lab = ShopLab((KEPT_LAB or default_name) + suffix, project)
    with ExitStack() as stack:
        like = folder / "shop"
        _write_inventory(like, project, kind, stack)
        if not KEPT_LAB:
            trivet("lab", "down", lab.name, "--yes")
            stack.callback(trivet, "lab", "down", lab.name, "--yes")
        exists = (labs_directory() / lab.name / STATE_FILE).exists()
        trivet("lab", "up", lab.name, "--like", like, *(["--grid"] if grid else []))
        if not grid:
            stack.enter_context(_backup_store(lab.state))
        if not (exists and lab.is_live()):
            trivet("converge", lab.name)
            for name, value in ADMINISTRATOR.items():
                trivet("variable", "set", lab.name, name, value)
            for name, value in build_variables(os.environ).items():
                trivet("variable", "set", lab.name, name, "--sensitive", stdin=value)
        yield lab


def _write_inventory(like: Path, project: Path, kind: EnvironmentKind, stack: ExitStack) -> None:
    # The lab replaces these addresses, and nothing connects to them.
    addresses = [(f"--node=192.0.2.1{node}", f"--gateway=192.0.2.2{node}") for node in range(1, kind.node_count + 1)]
    options = [option for pair in addresses for option in pair]
    trivet("init", like, "--project", project, "--release=trixie", f"--kind={kind}", f"--domain={DOMAIN}", *options)
    use_local_packages(like, project, stack)


def use_local_packages(like: Path, project: Path, stack: ExitStack) -> None:
    """Replace the preset sources of an inventory by the local repository where that has the version."""
    file = like / "group_vars/all/environment.yml"
    settings = yaml.safe_load(file.read_text()) | {"rabbitmq_enabled": True}
    fits = {
        "php_source": _runs_on_local_php(project),
        "database_source": settings.get("database_series") == package_repository.SERIES,
    }
    if replaced := [name for name in fits if name in settings and fits[name]]:
        local = _local_repository(stack)
        settings |= {name: local[name] for name in replaced}
    settings.pop(ALLOW_UNLISTED, None)
    file.write_text(yaml.safe_dump(settings))
    errors = check_before_lab(load_environment(str(like)), project, build_variables(os.environ)).errors
    if any(ALLOW_UNLISTED in error.text for error in errors):
        file.write_text(yaml.safe_dump(settings | {ALLOW_UNLISTED: True}))
    assert not [error.text for error in errors if ALLOW_UNLISTED not in error.text]
    print(file.read_text())


def _runs_on_local_php(directory: Path) -> bool:
    project = check(directory)
    if project.generated:
        return not any(packages.conflict(package_repository.PHP) for packages in project.packages.values())
    return all(item.version == package_repository.PHP for item in project.applications if item.runtime == "php")


def _local_repository(stack: ExitStack) -> dict[str, Any]:
    """Serve the package repository on a fixed port, because a kept lab has that port in its apt sources."""
    try:
        return stack.enter_context(package_repository.serve(package_repository.PORT))
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        # tests/package_repository.py is running as a program.
        return package_repository.variables(package_repository.PORT)


@contextmanager
def _backup_store(state: LabState) -> Iterator[None]:
    """Enable backups before the first converge, which saves a restart. The store is removed with the lab."""
    install_packages(print, ("rclone",))
    address, folder = f"{state.host_address}:{STORE_PORT}", labs_directory() / state.name / "backups"
    folder.mkdir(exist_ok=True)
    settings = {"backup_enabled": True, "backup_repository": f"rest:http://{address}/"}
    (state.inventory / "group_vars/all/backup.yml").write_text(yaml.safe_dump(settings))
    with subprocess.Popen(["rclone", "serve", "restic", "--addr", address, folder]) as store:
        try:
            yield
        finally:
            store.terminate()
