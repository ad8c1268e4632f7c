# SPDX-License-Identifier: GPL-3.0-or-later
"""The download of a Node.js archive, from a server on the loopback address."""

from __future__ import annotations

import hashlib
import platform
import socketserver
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest

from trivet.errors import BuildError
from trivet.release.build import BuildSettings, nodejs
from trivet.release.project.nodejs import Archive

CONTENT = b"an archive"


def pinned(content: bytes, version: str = "22.1.0") -> Archive:
    return Archive(version, "jod", dict.fromkeys(("x64", "arm64"), hashlib.sha256(content).hexdigest()))


@dataclass
class Mirror:
    """Serves ``content`` at every path."""

    content: bytes
    status: int = 200
    url: str = ""
    requests: list[str] = field(default_factory=list)


@contextmanager
def serving(content: bytes) -> Iterator[Mirror]:
    mirror = Mirror(content)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            mirror.requests.append(self.path)
            self.send_response(mirror.status)
            self.end_headers()
            self.wfile.write(mirror.content)

    with socketserver.TCPServer(("127.0.0.1", 0), Handler) as server, pytest.MonkeyPatch.context() as patch:
        patch.setenv("no_proxy", "127.0.0.1")
        mirror.url = f"http://127.0.0.1:{server.server_address[1]}/dist/"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield mirror
        finally:
            server.shutdown()


@pytest.fixture
def mirror() -> Iterator[Mirror]:
    with serving(CONTENT) as served:
        yield served


@pytest.fixture
def settings(tmp_path: Path, mirror: Mirror) -> BuildSettings:
    return BuildSettings(cache=tmp_path / "cache", nodejs_mirror=mirror.url)


def fetch(settings: BuildSettings) -> Path:
    return nodejs.cached_archive(pinned(CONTENT), settings, lambda _line: None)


@pytest.mark.parametrize(("machine", "name"), [("x86_64", "x64"), ("aarch64", "arm64")])
def test_an_archive_is_downloaded_once(
    settings: BuildSettings, mirror: Mirror, monkeypatch: pytest.MonkeyPatch, machine: str, name: str
) -> None:
    monkeypatch.setattr(platform, "machine", lambda: machine)
    assert fetch(settings).read_bytes() == CONTENT
    assert fetch(replace(settings, project="other")).read_bytes() == CONTENT
    assert mirror.requests == [f"/dist/v22.1.0/node-v22.1.0-linux-{name}.tar.gz"]


def test_a_damaged_copy_is_replaced(settings: BuildSettings) -> None:
    fetch(settings).write_bytes(b"damaged")
    assert fetch(settings).read_bytes() == CONTENT


@pytest.mark.parametrize(
    ("content", "status", "message"),
    [(CONTENT[:-1], 200, "has the SHA-256 checksum"), (CONTENT, 404, "404"), (CONTENT * 9, 200, "is larger than")],
)
def test_a_failed_download_leaves_no_file(
    settings: BuildSettings, mirror: Mirror, monkeypatch: pytest.MonkeyPatch, content: bytes, status: int, message: str
) -> None:
    monkeypatch.setattr(nodejs, "MAX_DOWNLOAD_BYTES", 2 * len(CONTENT))
    mirror.content, mirror.status = content, status
    with pytest.raises(BuildError, match=message) as raised:
        fetch(settings)
    assert "nodejs_mirror" in str(raised.value.next_command)
    assert [path.suffix for path in (settings.cache / nodejs.CACHE_FOLDER).iterdir()] == [".lock"]


def test_supports_a_directory_as_mirror(settings: BuildSettings, tmp_path: Path) -> None:
    folder = tmp_path / "mirror" / "v22.1.0"
    folder.mkdir(parents=True)
    for name in nodejs.ARCHITECTURES.values():
        (folder / f"node-v22.1.0-linux-{name}.tar.gz").write_bytes(CONTENT)
    assert fetch(replace(settings, nodejs_mirror=folder.parent.as_uri())).read_bytes() == CONTENT


@pytest.mark.parametrize("prefix", ["", "ftp://", "http://name:hidden@"])
def test_an_invalid_mirror_is_refused(settings: BuildSettings, mirror: Mirror, prefix: str) -> None:
    with pytest.raises(BuildError, match="nodejs_mirror must be") as raised:
        fetch(replace(settings, nodejs_mirror=mirror.url.replace("http://", prefix)))
    assert "hidden" not in raised.value.message and mirror.requests == []


def test_another_architecture_is_refused(settings: BuildSettings, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(platform, "machine", lambda: "riscv64")
    with pytest.raises(BuildError, match="for riscv64"):
        fetch(settings)


def test_the_default_mirror_is_the_official_one() -> None:
    assert nodejs.mirror_url(BuildSettings()) == "https://nodejs.org/dist"
