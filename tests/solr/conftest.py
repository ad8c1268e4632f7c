# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Solr on this machine: `bin/test solr`."""

from __future__ import annotations

import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.solr.archive import archive
from trivet.node.services.solr import cores
from trivet.node.specs import solr


@pytest.fixture(scope="session")
def program(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("solr")
    subprocess.run(["tar", "-xf", archive(), "-C", folder, "--strip-components=1"], check=True)
    return folder


@contextmanager
def running(program: Path, home: Path) -> Iterator[str]:
    """Run a server on 127.0.0.1 and yield its URL."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    settings = {"SOLR_HOME": str(home), "SOLR_PORT": str(port), "SOLR_LOGS_DIR": f"{home}-logs", "SOLR_HEAP": "256m"}
    command = [str(program / "bin/solr"), "start", "-f", "--force"]
    variables = {**os.environ, **solr.ENVIRONMENT, **settings, "GC_TUNE": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"}
    with subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL) as server:
        try:
            url, end = f"http://127.0.0.1:{port}", time.monotonic() + 300
            while not cores.has_started(url, cores.count_cores(home)):
                assert server.poll() is None and time.monotonic() < end, "Solr did not start"
                time.sleep(0.5)
            yield url
        finally:
            server.kill()
