# SPDX-License-Identifier: GPL-3.0-or-later
"""Real clients through the tunnel of a developer who has only a push key."""

from __future__ import annotations

import http.client
import json
import os
import shlex
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from urllib.parse import SplitResult, unquote, urlsplit

import pytest

from tests.push.clones import Clone
from tests.push.developer import VIEWER, Desk
from trivet.containers.machine import install_packages
from trivet.machines.lab import LabState

pytestmark = pytest.mark.piece(number=3)


@pytest.fixture
def developer(integrated: LabState, tmp_path: Path) -> Clone:
    install_packages(print, ("mariadb-client", "redis-tools"))
    return Clone(integrated, tmp_path)


@contextmanager
def tunnel(clone: Clone, *argv: str) -> Iterator[dict[str, SplitResult]]:
    """Yield the URLs by relationship. Afterwards press Ctrl-C, and check that the ports are free."""
    variables = {**os.environ, "GIT_SSH_COMMAND": shlex.join(clone.ssh)}
    # A shell ignores SIGINT in background jobs, and their children inherit that.
    command = ["env", "--default-signal=INT", "trivet", "tunnel", *argv, "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=variables) as process:
        try:
            opened = next(document for document in map(json.loads, process.stdout) if "tunnels" in document)
            urls = {item["relationship"]: urlsplit(item["url"]) for item in opened["tunnels"]}
            yield urls
        finally:
            process.send_signal(signal.SIGINT)
        assert process.wait(60) == 0
    for url in urls.values():
        socket.create_server(("127.0.0.1", url.port)).close()


def output_of(*argv: str) -> str:
    return subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120).stdout


def sql(url: SplitResult, statement: str) -> str:
    login = [f"--port={url.port}", f"--user={url.username}", f"--password={unquote(url.password)}"]
    return output_of(
        "mariadb", "--no-defaults", "--host=127.0.0.1", "--skip-ssl", *login, "-Ne", statement, url.path[1:]
    )


def redis(url: SplitResult, *command: str) -> str:
    login = ["--no-auth-warning", "-a", unquote(url.password)] if url.password else []
    return output_of("redis-cli", "-p", str(url.port), *login, *command).strip()


def search(url: SplitResult, method: str, path: str) -> int:
    with closing(http.client.HTTPConnection("127.0.0.1", url.port, timeout=120)) as connection:
        connection.request(method, path)
        return connection.getresponse().status


@pytest.mark.parametrize("with_push_key", [True, False])
def test_production_is_read_only(developer: Clone, with_push_key: bool) -> None:
    argv = ["production", "--grid", f"git@{developer.address}"] if with_push_key else [developer.lab.name]
    with tunnel(developer, *argv) as urls:
        assert sql(urls["database"], "SELECT COUNT(*) FROM store_order").strip().isdigit()
        assert "command denied" in sql(urls["database"], "DELETE FROM store_order WHERE FALSE")
        for name in ("redis", "redis-session"):
            assert "read-only" in redis(urls[name], "SET", "tunnel", "1")
            assert redis(urls[name], "EXISTS", "tunnel") == "0"
        assert search(urls["opensearch"], "POST", "/_search") == 200
        assert search(urls["opensearch"], "PUT", "/tunnel") == 403


def test_admin_writes_with_the_option(developer: Clone) -> None:
    with tunnel(developer, "production", "--write", "--grid", f"git@{developer.address}") as urls:
        assert sql(urls["database"], "DELETE FROM store_order WHERE FALSE") == ""
        assert (redis(urls["redis"], "SET", "tunnel", "1"), redis(urls["redis"], "DEL", "tunnel")) == ("OK", "1")
        assert search(urls["opensearch"], "DELETE", "/tunnel") == 404


def test_viewer_is_refused(developer: Clone) -> None:
    for argv in (["production"], ["production", "database"]):
        code, output = Desk(developer).asks("tunnel", *argv, key=VIEWER)
        assert code == 1 and "vera has the role viewer" in output
