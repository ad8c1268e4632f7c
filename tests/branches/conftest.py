# SPDX-License-Identifier: GPL-3.0-or-later
"""Real branch environments on this machine: `pytest tests/branches`, as root on Debian.

The environments belong to test projects and are removed at the end.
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
"""The name of a table, a file, a key and an index that are created in ``main`` before ``feature`` is branched."""
SQL = "mariadb --batch --skip-column-names store --execute"
REDIS_CLI = (
    'REDISCLI_AUTH=$(sed -n "s/^requirepass //p" /etc/redis/environment.conf)'
    " $(command -v valkey-cli redis-cli | head -n 1)"
    " -p $(sed -n 's/^port //p' /etc/redis/environment.conf)"
)


@dataclass
class Grid:
    """The test project's environments and their progress output."""

    integration: Integration
    lines: list[str] = field(default_factory=list)

    def push(self, branch: str, folder: Path) -> BranchEnvironment:
        return self.integration.push(PROJECT, branch, Source(folder), self.lines.append)

    def branch(self, branch: str, parent: str = "main") -> BranchEnvironment:
        return self.integration.branch(PROJECT, branch, parent, self.lines.append)

    def get(self, branch: str) -> BranchEnvironment:
        return self.integration.registry.get(PROJECT, branch)

    def ask(self, branch: str, container: str, script: str) -> str:
        """Run a script as root in a container, and return its output."""
        return Containers(self.get(branch)).run_command(container, ["sh", "-ec", script]).strip()

    def tried(self, branch: str, container: str, script: str, *, seconds: float = 30.0) -> bool:
        return Containers(self.get(branch)).try_command(container, ["bash", "-c", script], seconds=seconds)

    def page(self, branch: str, path: str = "/") -> tuple[int, str]:
        environment = self.get(branch)
        return asked(environment.address(1), environment.host, path)


def asked(address: str, host: str, path: str = "/") -> tuple[int, str]:
    """Return the status and text of a page. The status is 0 if there is no response."""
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
    """Environments of a small application whose page shows a text and the number of deploys."""

    def __init__(self, integration: Integration, project: str, folder: Path) -> None:
        self.integration = integration
        self.project = project
        self.folder = folder
        self.lines: list[str] = []

    def source(self, text: str, hook: str = "php pub/index.php deploy") -> Path:
        """Return a copy of the project with this text and deploy hook."""
        project = self.folder / str(abs(hash((text, hook))))
        if not project.exists():
            shutil.copytree(collection_root() / "tests" / "applications" / "note", project)
            (project / "pub" / "text.txt").write_text(text, encoding="utf-8")
            file = project / ".magento.app.yaml"
            file.write_text(file.read_text().replace("php pub/index.php deploy", hook), encoding="utf-8")
        return project

    def push(self, branch: str, source: str | Path) -> BranchEnvironment:
        folder = self.source(source) if isinstance(source, str) else source
        return self.integration.push(self.project, branch, Source(folder), self.lines.append)

    def branch(self, branch: str, parent: str = "main") -> BranchEnvironment:
        return self.integration.branch(self.project, branch, parent, self.lines.append)

    def get(self, branch: str) -> BranchEnvironment:
        return self.integration.registry.get(self.project, branch)

    def ask(self, branch: str, script: str) -> str:
        """Run a script as root in the application container, and return its output."""
        return Containers(self.get(branch)).run_command("app", ["sh", "-ec", script]).strip()

    def page(self, branch: str) -> str:
        environment = self.get(branch)
        return asked(environment.address(1), environment.host)[1].strip()

    def remove(self) -> None:
        for environment in self.integration.registry.list(self.project):
            self.integration.delete(self.project, environment.branch)


def things(integration: Integration) -> dict[str, list[str]]:
    """List the Incus resources and files of all environments on this machine."""

    def listed(*words: str) -> list[str]:
        lines = run(["incus", *words, "--format", "csv"]).splitlines()
        # Templates, builds and labs use the default Incus project.
        return sorted(line for line in lines if re.match(r"trivet-(?!build|scratch)", line))

    return {
        "projects": listed("project", "list", "--columns", "n"),
        "networks": listed("network", "list", "--columns", "n"),
        "instances": listed("list", "--all-projects", "--columns", "en"),
        "volumes": listed("storage", "volume", "list", POOL, "--all-projects", "--columns", "en"),
        "code": sorted(path.name for path in integration.registry.directory.glob("releases/*")),
        "files": sorted(path.name for path in integration.registry.directory.glob("*") if path.is_file()),
    }


def until(happened: Callable[[], bool], seconds: float) -> float:
    """Wait for a condition and return the elapsed seconds. Fail on timeout."""
    began = time.monotonic()
    while not happened():
        assert time.monotonic() - began < seconds, "timed out waiting for the condition"
        time.sleep(0.05)
    return time.monotonic() - began


@pytest.fixture(scope="session")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("environments")


@pytest.fixture(scope="session")
def grid(directory: Path) -> Iterator[Grid]:
    prepare(print)
    os.environ |= {"TRIVET_RELEASES": str(directory / "built"), "TRIVET_ENVIRONMENTS": str(directory / "kept")}
    test_grid = Grid(Integration(directory / "kept", Settings(domain=DOMAIN, most_active=3, outbound=False)))
    try:
        yield test_grid
    finally:
        for environment in test_grid.integration.registry.list(PROJECT):
            test_grid.integration.delete(PROJECT, environment.branch)
        del os.environ["TRIVET_RELEASES"], os.environ["TRIVET_ENVIRONMENTS"]


@pytest.fixture(scope="session")
def shop(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the demo shop."""
    folder = tmp_path_factory.mktemp("project") / "shop"
    shutil.copytree(collection_root() / "demo" / "store", folder)
    return folder


@pytest.fixture(scope="session")
def main(grid: Grid, shop: Path) -> BranchEnvironment:
    """The environment of the branch ``main``."""
    return grid.push("main", shop)


@pytest.fixture(scope="session")
def feature(grid: Grid, main: BranchEnvironment) -> BranchEnvironment:
    """A branch of ``main`` that all tests share."""
    grid.ask("main", "mysql", f'{SQL} "CREATE TABLE {MARK} AS SELECT seq FROM seq_1_to_1000"')
    grid.ask("main", "app", f"echo {MARK} >/srv/shared/store/pub/media/{MARK}.txt")
    grid.ask("main", "redis-session", f"{REDIS_CLI} set {MARK} kept")
    index = f"http://opensearch.internal:9200/{MARK}/_doc/1?refresh=true"
    request = f"u.Request('{index}', b'{{}}', {{'Content-Type': 'application/json'}}, method='PUT')"
    grid.ask("main", "app", f'python3 -c "import urllib.request as u; u.urlopen({request})"')
    return grid.branch("feature/Ünö")


@pytest.fixture(scope="session")
def note(grid: Grid, directory: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Notes]:
    """The small application, deployed to ``main``."""
    settings = Settings(domain=DOMAIN, outbound=False)
    notes = Notes(Integration(directory / "kept", settings), SMALL, tmp_path_factory.mktemp("note"))
    try:
        notes.push("main", "first")
        yield notes
    finally:
        notes.remove()
