# SPDX-License-Identifier: GPL-3.0-or-later
"""Real builds in local containers, a few seconds each. Run `pytest tests/builds` as root on Debian."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from tests.unit.build.applications import read
from trivet.release.build import BuildSettings, Release, Store, build, tree_of_directory

NAMESPACE = "trivet-repository"
# From the test range of RFC 2544.
HOST_ADDRESS, REPOSITORY_ADDRESS = "198.18.77.1", "198.18.77.2"
PORT = 8080
ANSWERS_401_WITHOUT_THE_KEY = f"""
import base64, http.server, socketserver
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        right = "Basic " + base64.b64encode(b"name:right-key").decode()
        if self.headers.get("Authorization") != right:
            self.send_response(401)
            self.end_headers()
        elif self.path != "/packages.json":
            self.send_response(404)
            self.end_headers()
        else:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{{"packages": []}}')
# HTTPServer would do a reverse DNS lookup, which gets no response in this namespace.
socketserver.TCPServer(("{REPOSITORY_ADDRESS}", {PORT}), Handler).serve_forever()
"""


@dataclass
class Site:
    """A test's build setup.

    Attributes:
        settings: Network access is off, because few builds need it.
        output: The log lines of all builds.
    """

    store: Store
    settings: BuildSettings
    output: list[str] = field(default_factory=list)

    def build(self, directory: Path, settings: BuildSettings | None = None) -> Release:
        """Build the only application of a project."""
        return build(
            tree_of_directory(directory),
            read(directory),
            store=self.store,
            settings=settings or self.settings,
            output=self.output.append,
        )


@pytest.fixture
def site(tmp_path: Path) -> Site:
    """A build setup with its own release store and cache."""
    settings = BuildSettings(project=tmp_path.name, network=False, cache=tmp_path / "cache")
    return Site(Store(tmp_path / "store"), settings)


@pytest.fixture
def builders(tmp_path: Path) -> Iterator[Callable[[], list[str]]]:
    """Yield a function that lists this test's builders, and assert that none is left afterwards."""
    command = ["incus", "list", f"user.trivet.build={tmp_path.name}/shop", "--format", "csv", "--columns", "n"]

    def list_builders() -> list[str]:
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout.split()

    yield list_builders
    assert list_builders() == []


@pytest.fixture(scope="session")
def repository() -> Iterator[str]:
    """Yield the URL of a Composer repository that requires name:right-key, in its own network namespace."""
    commands = [
        f"ip netns add {NAMESPACE}",
        f"ip link add tr-host type veth peer name tr-there netns {NAMESPACE}",
        f"ip addr add {HOST_ADDRESS}/30 dev tr-host",
        "ip link set tr-host up",
        f"ip -n {NAMESPACE} addr add {REPOSITORY_ADDRESS}/30 dev tr-there",
        f"ip -n {NAMESPACE} link set tr-there up",
        f"ip -n {NAMESPACE} route add default via {HOST_ADDRESS}",
    ]
    subprocess.run(["ip", "netns", "delete", NAMESPACE], check=False, capture_output=True)
    for command in commands:
        subprocess.run(command.split(), check=True)
    server = subprocess.Popen(["ip", "netns", "exec", NAMESPACE, "python3", "-c", ANSWERS_401_WITHOUT_THE_KEY])
    try:
        time.sleep(0.5)
        yield f"http://{REPOSITORY_ADDRESS}:{PORT}"
    finally:
        server.terminate()
        server.wait()
        subprocess.run(["ip", "netns", "delete", NAMESPACE], check=True)
