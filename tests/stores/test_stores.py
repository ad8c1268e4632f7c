# SPDX-License-Identifier: GPL-3.0-or-later
"""Each kind of backup repository, with a real local server: `pytest tests/stores`.

S3 is served by versitygw, which Go builds once; REST by rclone, SFTP by OpenSSH.
"""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from trivet.containers.machine import CACHE_DIRECTORY
from trivet.node.common.errors import AgentError
from trivet.node.services.backup import repository as module
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.settings import Settings

S3_SERVER = "github.com/versity/versitygw/cmd/versitygw@v1.8.0"
BUILD_SECONDS = 900
START_SECONDS = 30
SFTP_SERVER = "/usr/lib/openssh/sftp-server"
PASSWORD = "the password of the store"
KEYS = {"AWS_ACCESS_KEY_ID": "trivet", "AWS_SECRET_ACCESS_KEY": "a secret of S3"}


@dataclass
class Served:
    """A repository and its server.

    Attributes:
        data: The server's data directory.
    """

    settings: Settings
    command: Sequence[str]
    environment: dict[str, str]
    data: Path
    port: int
    process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        log = self.data.with_suffix(".log").open("ab")
        self.process = subprocess.Popen(self.command, env=os.environ | self.environment, stdout=log, stderr=log)
        until = time.monotonic() + START_SECONDS
        while socket.socket().connect_ex(("127.0.0.1", self.port)):
            assert time.monotonic() < until and self.process.poll() is None, self.data.with_suffix(".log").read_text()
            time.sleep(0.1)

    def stop(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()


def installed(package: str, program: str) -> None:
    """Install a Debian package unless the program exists."""
    if shutil.which(program) is None:
        command = ["apt-get", "install", "--yes", "--no-install-recommends", package]
        subprocess.run(command, check=True, env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"})


def s3(folder: Path, port: int) -> dict[str, Any]:
    if shutil.which("go") is None:
        pytest.skip("the S3 server needs Go")
    place = CACHE_DIRECTORY / "programs"
    program = place / "versitygw"
    if not program.exists():
        environment = os.environ | {"GOBIN": str(place)}
        subprocess.run(["go", "install", S3_SERVER], check=True, env=environment, timeout=BUILD_SECONDS)
    return {
        "command": [str(program), "--port", f"127.0.0.1:{port}", "posix", str(folder)],
        "environment": {
            "ROOT_ACCESS_KEY": KEYS["AWS_ACCESS_KEY_ID"],
            "ROOT_SECRET_KEY": KEYS["AWS_SECRET_ACCESS_KEY"],
        },
        "repository": f"s3:http://127.0.0.1:{port}/backups/of-production",
        "variables": KEYS,
    }


def rest(folder: Path, port: int) -> dict[str, Any]:
    installed("rclone", "rclone")
    return {
        "command": ["rclone", "serve", "restic", "--append-only", "--addr", f"127.0.0.1:{port}", str(folder)],
        "repository": f"rest:http://127.0.0.1:{port}/",
        "append_only": True,
    }


def sftp(folder: Path, port: int) -> dict[str, Any]:
    # OpenSSH's SFTP server, without the SSH transport.
    installed("socat", "socat")
    installed("openssh-sftp-server", SFTP_SERVER)
    return {
        "command": ["socat", f"TCP-LISTEN:{port},bind=127.0.0.1,reuseaddr,nodelay,fork", f"EXEC:{SFTP_SERVER}"],
        "repository": f"sftp:trivet@127.0.0.1:{folder}/store",
        "options": (f"sftp.command=socat - TCP:127.0.0.1:{port},nodelay",),
    }


@pytest.fixture(params=[s3, rest, sftp])
def served(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Served]:
    """An empty repository of each kind."""
    installed("restic", "restic")
    monkeypatch.setattr(module, "CACHE", tmp_path / "cache")
    folder = tmp_path / "data"
    folder.mkdir()
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    kind: Callable[[Path, int], dict[str, Any]] = request.param
    given = kind(folder, port)
    command, environment = given.pop("command"), given.pop("environment", {})
    server = Served(Settings("production", password=PASSWORD, **given), command, environment, folder, port)
    server.start()
    yield server
    server.stop()


def damage(folder: Path) -> None:
    """Change a byte in the middle of each large file."""
    for path in folder.rglob("*"):
        if path.is_file() and path.stat().st_size > 500_000:
            with path.open("r+b") as stream:
                stream.seek(path.stat().st_size // 2)
                byte = stream.read(1)
                stream.seek(-1, os.SEEK_CUR)
                stream.write(bytes([byte[0] ^ 1]))


def test_repository_stores_data_and_reports_errors(served: Served, tmp_path: Path) -> None:
    store = Repository(served.settings)
    assert (store.ensure(), store.ensure()) == (True, False)
    store.save("note.json", "first", {"backup": "a", "part": "manifest"})
    kept = store.save("note.json", "second", {"backup": "b", "part": "manifest"})
    large = store.save("large", os.urandom(3_000_000).hex(), {"backup": "b", "part": "database"})
    assert [item.tags["backup"] for item in store.snapshots(part="manifest")] == ["a", "b"]
    assert store.read(kept.snapshot, "/note.json") == "second"

    store.forget([store.snapshots(backup="a")[0].id], prune=True)
    assert len(store.snapshots(part="manifest")) == (2 if served.settings.append_only else 1)

    with pytest.raises(AgentError, match="backup_password does not match the backup repository"):
        Repository(replace(served.settings, password="another one")).ensure()

    damage(served.data)
    with (tmp_path / "copy").open("wb") as target, pytest.raises(AgentError, match="the backup repository is damaged"):
        store.dump(large.snapshot, "/large", target)

    served.stop()
    with pytest.raises(AgentError, match=r"the backup repository (is unreachable|did not respond)"):
        store.wait_until_unlocked()
    served.start()
    assert store.read(kept.snapshot, "/note.json") == "second"
