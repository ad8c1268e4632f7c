# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Solr: the archive that TRIVET_SOLR_ARCHIVE names, else conda-forge's build."""

from __future__ import annotations

import hashlib
import os
import socket
import subprocess
import time
import urllib.request
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from trivet.node.contracts import solr
from trivet.node.services.solr import cores

PACKAGE = "https://conda.anaconda.org/conda-forge/noarch/apache-solr-9.10.1-hd8ed1ab_0.conda"
SHA256 = "fcf4ba0f47e6280fb4e3df6047e718cb3fd4f04ecc6bf5be920d0df272e3cccc"


@pytest.fixture(scope="session")
def program(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("solr")
    if archive := os.environ.get("TRIVET_SOLR_ARCHIVE"):
        subprocess.run(["tar", "-xf", archive, "-C", folder, "--strip-components=1"], check=True)
        return folder
    package = Path(urllib.request.urlretrieve(PACKAGE, folder / "package.conda")[0])
    assert hashlib.sha256(package.read_bytes()).hexdigest() == SHA256
    with zipfile.ZipFile(package) as opened:
        inner = opened.extract(next(name for name in opened.namelist() if name.startswith("pkg-")), folder)
    subprocess.run(["tar", "-xf", inner, "-C", folder], check=True)
    return folder / "libexec/apache-solr"


@contextmanager
def running(program: Path, home: Path) -> Iterator[str]:
    """The address of a server on 127.0.0.1."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    own = {"SOLR_HOME": str(home), "SOLR_PORT": str(port), "SOLR_LOGS_DIR": f"{home}-logs", "SOLR_HEAP": "256m"}
    command = [str(program / "bin/solr"), "start", "-f", "--force"]
    variables = {**os.environ, **solr.ENVIRONMENT, **own, "GC_TUNE": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"}
    with subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL) as server:
        try:
            url, end = f"http://127.0.0.1:{port}", time.monotonic() + 300
            while not cores.has_started(url, cores.count(home)):
                assert server.poll() is None and time.monotonic() < end, "Solr does not start"
                time.sleep(0.5)
            yield url
        finally:
            server.kill()
