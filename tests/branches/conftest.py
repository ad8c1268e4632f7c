# SPDX-License-Identifier: GPL-3.0-or-later
"""Real branch environments on this machine: `pytest tests/branches`, as root on Debian.

The environments are those of a project of their own, and are removed at the end.
"""

from __future__ import annotations

import http.client
import os
import re
import shutil
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from trivet.branches.containers import Containers
from trivet.branches.lifecycle import Integration
from trivet.branches.settings import Settings
from trivet.branches.state import BranchEnvironment
from trivet.changes.deploy.source import Source
from trivet.containers.machine import POOL, prepare
from trivet.containers.shell import run
from trivet.node.specs.web import NGINX_PORT
from trivet.paths import collection_root

PROJECT = "proof"
SMALL = "small"
DOMAIN = "branches.test"
MARK = "mark1"
"""Name of a table, a file, a key and an index of ``main``, made before ``feature`` was."""
SQL = "mariadb --batch --skip-column-names store --execute"
REDIS_CLI = (
    'REDISCLI_AUTH=$(sed -n "s/^requirepass //p" /etc/redis/environment.conf)'
    " $(command -v valkey-cli redis-cli | head -n 1)"
    " -p $(sed -n 's/^port //p' /etc/redis/environment.conf)"
)


@dataclass
class Grid:
    """The environments of the tests, and what they told."""

    integration: Integration
    lines: list[str] = field(default_factory=list)

    def push(self, branch: str, folder: Path) -> BranchEnvironment:
        return self.integration.push(PROJECT, branch, Source(folder), self.lines.append)

    def branch(self, branch: str, parent: str = "main") -> BranchEnvironment:
        return self.integration.branch(PROJECT, branch, parent, self.lines.append)

    def get(self, branch: str) -> BranchEnvironment:
        return self.integration.registry.get(PROJECT, branch)

    def ask(self, branch: str, container: str, script: str) -> str:
        """What a script of a container's root says."""
        return Containers(self.get(branch)).run_command(container, ["sh", "-ec", script]).strip()

    def tried(self, branch: str, container: str, script: str, *, seconds: float = 30.0) -> bool:
        return Containers(self.get(branch)).try_command(container, ["bash", "-c", script], seconds=seconds)

    def page(self, branch: str, path: str = "/") -> tuple[int, str]:
        found = self.get(branch)
        return asked(found.address(1), found.host, path)


def asked(address: str, host: str, path: str = "/") -> tuple[int, str]:
    """Status and text of a page; 0 when nobody answers."""
    connection = http.client.HTTPConnection(address, NGINX_PORT.default, timeout=10)
    try:
        connection.request("GET", path, headers={"Host": host})
        answer = connection.getresponse()
        return answer.status, answer.read().decode(errors="replace")
    except OSError:
        return 0, ""
    finally:
        connection.close()


class Notes:
    """Environments of a small application, which tells its text and how often it was deployed."""

    def __init__(self, integration: Integration, project: str, folder: Path) -> None:
        self.integration = integration
        self.project = project
        self.folder = folder
        self.lines: list[str] = []

    def source(self, text: str, hook: str = "php pub/index.php deploy") -> Path:
        """The project with another text, or another deploy hook."""
        made = self.folder / str(abs(hash((text, hook))))
        if not made.exists():
            shutil.copytree(collection_root() / "tests" / "applications" / "note", made)
            (made / "pub" / "text.txt").write_text(text, encoding="utf-8")
            file = made / ".magento.app.yaml"
            file.write_text(file.read_text().replace("php pub/index.php deploy", hook), encoding="utf-8")
        return made

    def push(self, branch: str, source: str | Path) -> BranchEnvironment:
        folder = self.source(source) if isinstance(source, str) else source
        return self.integration.push(self.project, branch, Source(folder), self.lines.append)

    def branch(self, branch: str, parent: str = "main") -> BranchEnvironment:
        return self.integration.branch(self.project, branch, parent, self.lines.append)

    def get(self, branch: str) -> BranchEnvironment:
        return self.integration.registry.get(self.project, branch)

    def ask(self, branch: str, script: str) -> str:
        """What a script of the application's root says."""
        return Containers(self.get(branch)).run_command("app", ["sh", "-ec", script]).strip()

    def page(self, branch: str) -> str:
        found = self.get(branch)
        return asked(found.address(1), found.host)[1].strip()

    def remove(self) -> None:
        for found in self.integration.registry.list(self.project):
            self.integration.delete(self.project, found.branch)


def things(integration: Integration) -> dict[str, list[str]]:
    """All that environments are made of, on this machine."""

    def listed(*words: str) -> list[str]:
        found = run(["incus", *words, "--format", "csv"]).splitlines()
        # What templates, builds and labs have is in Incus' own project.
        return sorted(line for line in found if re.match(r"trivet-(?!build|scratch)", line))

    return {
        "projects": listed("project", "list", "--columns", "n"),
        "networks": listed("network", "list", "--columns", "n"),
        "instances": listed("list", "--all-projects", "--columns", "en"),
        "volumes": listed("storage", "volume", "list", POOL, "--all-projects", "--columns", "en"),
        "code": sorted(path.name for path in integration.registry.directory.glob("releases/*")),
        "files": sorted(path.name for path in integration.registry.directory.glob("*") if path.is_file()),
    }


def until(happened: Callable[[], bool], seconds: float) -> float:
    """Seconds until something has happened; fails when it does not in time."""
    began = time.monotonic()
    while not happened():
        assert time.monotonic() - began < seconds, "it did not happen in time"
        time.sleep(0.05)
    return time.monotonic() - began


@pytest.fixture(scope="session")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("environments")


@pytest.fixture(scope="session")
def grid(directory: Path) -> Iterator[Grid]:
    prepare(print)
    os.environ |= {"TRIVET_RELEASES": str(directory / "built"), "TRIVET_ENVIRONMENTS": str(directory / "kept")}
    made = Grid(Integration(directory / "kept", Settings(domain=DOMAIN, most_active=3, outbound=False)))
    try:
        yield made
    finally:
        for found in made.integration.registry.list(PROJECT):
            made.integration.delete(PROJECT, found.branch)
        del os.environ["TRIVET_RELEASES"], os.environ["TRIVET_ENVIRONMENTS"]


@pytest.fixture(scope="session")
def shop(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The demonstration shop, in a folder of its own."""
    folder = tmp_path_factory.mktemp("project") / "shop"
    shutil.copytree(collection_root() / "demo" / "store", folder)
    return folder


@pytest.fixture(scope="session")
def main(grid: Grid, shop: Path) -> BranchEnvironment:
    """The environment of the branch main, pushed."""
    return grid.push("main", shop)


@pytest.fixture(scope="session")
def feature(grid: Grid, main: BranchEnvironment) -> BranchEnvironment:
    """A branch of main, for all tests."""
    grid.ask("main", "mysql", f'{SQL} "CREATE TABLE {MARK} AS SELECT seq FROM seq_1_to_1000"')
    grid.ask("main", "app", f"echo {MARK} >/srv/shared/store/pub/media/{MARK}.txt")
    grid.ask("main", "redis-session", f"{REDIS_CLI} set {MARK} kept")
    index = f"http://opensearch.internal:9200/{MARK}/_doc/1?refresh=true"
    request = f"u.Request('{index}', b'{{}}', {{'Content-Type': 'application/json'}}, method='PUT')"
    grid.ask("main", "app", f'python3 -c "import urllib.request as u; u.urlopen({request})"')
    return grid.branch("feature/Ünö")


@pytest.fixture(scope="session")
def note(grid: Grid, directory: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Notes]:
    """The small application, served in the environment ``main``."""
    settings = Settings(domain=DOMAIN, outbound=False)
    made = Notes(Integration(directory / "kept", settings), SMALL, tmp_path_factory.mktemp("note"))
    try:
        made.push("main", "first")
        yield made
    finally:
        made.remove()
