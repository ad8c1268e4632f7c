# SPDX-License-Identifier: GPL-3.0-or-later
"""Signed apt repositories for Debian 13 with Debian 12's PHP and MariaDB, built from Debian's mirror alone.

As a program, it prints the inventory variables and serves until it is interrupted:

    .venv/bin/python tests/package_repository.py

The address is on this machine's loopback interface. Lab nodes reach it too: their apt uses the lab's package cache,
which runs on this machine.
"""

from __future__ import annotations

import fcntl
import hashlib
import lzma
import re
import shutil
import subprocess
import tempfile
import threading
import urllib.request
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from email.utils import formatdate
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import yaml

from trivet.containers.machine import CACHE_DIRECTORY, debian_mirror
from trivet.node.specs.debian import BOOKWORM, TRIXIE

ROOT = CACHE_DIRECTORY / "test-repository"
PORT = 8452
PHP, SERIES = BOOKWORM.php, BOOKWORM.mariadb
PHP_PARTS = (
    *("amqp", "apcu", "bcmath", "bz2", "cli", "curl", "fpm", "gd", "gmp", "igbinary", "intl", "ldap", "mbstring"),
    *("msgpack", "mysql", "opcache", "pgsql", "redis", "soap", "sqlite3", "tidy", "xml", "yaml", "zip"),
)
DECOY = "hello"
"""In both repositories, with a higher version than Debian's: apt preferences must keep it out."""
PACKAGES = {
    "php": (*(f"php{PHP}-{part}" for part in PHP_PARTS), "php-excimer"),
    "mariadb": tuple(
        f"mariadb-{part}" for part in ("backup", "client", "client-core", "common", "server", "server-core")
    ),
}

Index = dict[str, dict[str, str]]


def _run(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


def _download(path: str) -> bytes:
    with urllib.request.urlopen(f"{debian_mirror()[0]}/{path}", timeout=120) as response:
        return response.read()


def _index(suite: str) -> Index:
    """The packages of a Debian release by name, verified with Debian's archive key."""
    with tempfile.NamedTemporaryFile() as signed:
        Path(signed.name).write_bytes(_download(f"dists/{suite}/InRelease"))
        keyring = "/usr/share/keyrings/debian-archive-keyring.gpg"
        # A release has several signatures, and an older keyring lacks some of their keys.
        result = subprocess.run(
            ["gpgv", "--keyring", keyring, "--status-fd", "2", "--output", "-", signed.name],
            capture_output=True,
            text=True,
            check=False,
        )
    assert "[GNUPG:] VALIDSIG" in result.stderr, result.stderr
    compressed = _download(f"dists/{suite}/main/binary-amd64/Packages.xz")
    assert hashlib.sha256(compressed).hexdigest() in result.stdout, f"the index of {suite} is not the signed one"
    fields = re.compile(r"^(Package|Depends|Pre-Depends|Provides|Filename|SHA256): (.*)$", re.MULTILINE)
    stanzas = (dict(fields.findall(text)) for text in lzma.decompress(compressed).decode().split("\n\n"))
    return {stanza["Package"]: stanza for stanza in stanzas if stanza}


def _names(relations: str) -> list[str]:
    return re.findall(r"(?:^|[,|])\s*([a-z0-9][a-z0-9+.-]*)", relations)


def _provided(packages: Iterable[dict[str, str]]) -> set[str]:
    return {name for package in packages for name in (package["Package"], *_names(package.get("Provides", "")))}


def _with_dependencies(names: Iterable[str], old: Index, new: Index) -> list[str]:
    """These packages of the old release, and the dependencies that the new release lacks."""
    selected = list(names)
    available = _provided(new.values()) | _provided(old[name] for name in selected)
    for name in selected:
        for relation in f"{old[name].get('Pre-Depends', '')},{old[name].get('Depends', '')}".split(","):
            alternatives = _names(relation)
            if alternatives and available.isdisjoint(alternatives):
                selected.append(alternatives[0])
                available |= _provided([old[alternatives[0]]])
    return selected


def _fetch(package: dict[str, str], pool: Path) -> Path:
    content = _download(package["Filename"])
    assert hashlib.sha256(content).hexdigest() == package["SHA256"], package["Filename"]
    file = pool / Path(package["Filename"]).name
    file.write_bytes(content)
    return file


def _repack(file: Path, *replacements: tuple[str, str]) -> None:
    """Replace a package by one with an edited control file, and without documentation."""
    with tempfile.TemporaryDirectory() as folder:
        tree = Path(folder) / "tree"
        _run("dpkg-deb", "--raw-extract", file, tree)
        shutil.rmtree(tree / "usr/share/doc")
        (tree / "DEBIAN/md5sums").unlink()
        control = tree / "DEBIAN/control"
        text = control.read_text()
        for pattern, replacement in replacements:
            text, count = re.subn(pattern, replacement, text, flags=re.MULTILINE)
            assert count, f"{file.name} has no {pattern}"
        control.write_text(text)
        file.unlink()
        _run("dpkg-deb", "--root-owner-group", "--build", tree, file.parent)


def create_key(home: Path, expires: str = "never") -> str:
    """Create a signing key in a new GnuPG home, and export it as ``key.asc`` next to it. Return its fingerprint."""
    home.mkdir(mode=0o700, parents=True)
    gpg = ("gpg", "--quiet", "--batch", "--homedir", home)
    _run(*gpg, "--passphrase", "", "--quick-generate-key", "Trivet test repository", "ed25519", "sign", expires)
    (home.parent / "key.asc").write_text(_run(*gpg, "--armor", "--export"))
    keys = _run(*gpg, "--with-colons", "--list-keys")
    fingerprint = re.findall(r"^fpr:+(\w+):", keys, re.MULTILINE)[0]  # codespell:ignore fpr
    _run("gpgconf", "--homedir", home, "--kill", "gpg-agent")
    return fingerprint


def publish(repository: Path, home: Path, suite: str = TRIXIE.name) -> None:
    """Write and sign the index of the packages in ``repository/pool``."""
    index = _run("dpkg-scanpackages", "--multiversion", "pool", cwd=repository).encode()
    folder = repository / "dists" / suite
    (folder / "main/binary-amd64").mkdir(parents=True, exist_ok=True)
    (folder / "main/binary-amd64/Packages").write_bytes(index)
    (folder / "Release").write_text(
        f"Origin: Trivet tests\nSuite: {suite}\nCodename: {suite}\nDate: {formatdate(usegmt=True)}\n"
        "Architectures: amd64\nComponents: main\n"
        f"SHA256:\n {hashlib.sha256(index).hexdigest()} {len(index)} main/binary-amd64/Packages\n"
    )
    _run("gpg", "--batch", "--yes", "--homedir", home, "--output", "InRelease", "--clearsign", "Release", cwd=folder)
    _run("gpgconf", "--homedir", home, "--kill", "gpg-agent")


def build() -> None:
    """Build both repositories, unless they are cached with the same packages."""
    ROOT.mkdir(parents=True, exist_ok=True)
    with (ROOT / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stamp = ROOT / "packages"
        if stamp.exists() and stamp.read_text() == repr(PACKAGES):
            return
        if not (ROOT / "fingerprint").exists():
            shutil.rmtree(ROOT / "gnupg", ignore_errors=True)
            (ROOT / "fingerprint").write_text(create_key(ROOT / "gnupg"))
        shutil.rmtree(ROOT / "public", ignore_errors=True)
        old, new = _index(BOOKWORM.name), _index(TRIXIE.name)
        for name, packages in PACKAGES.items():
            pool = ROOT / "public" / name / "pool"
            pool.mkdir(parents=True)
            files = {package: _fetch(old[package], pool) for package in _with_dependencies(packages, old, new)}
            _repack(_fetch(new[DECOY], pool), ("^Version: ", "Version: 9:"))
            if name == "php":
                # Debian 13's php-common declares that it breaks every older PHP. Every real source replaces it, too.
                _repack(_fetch(new["php-common"], pool), (r"^Breaks: .*\n", ""), ("^(Version: .*)$", r"\1+test1"))
                _repack(files["php-excimer"], ("^Package: .*$", f"Package: php{PHP}-excimer"))
            publish(pool.parent, ROOT / "gnupg")
        stamp.write_text(repr(PACKAGES))


def variables(port: int) -> dict[str, Any]:
    """The inventory variables that select both repositories."""
    key = {"key_file": str(ROOT / "key.asc"), "fingerprint": (ROOT / "fingerprint").read_text()}
    return {
        "php_source": {"address": f"http://127.0.0.1:{port}/php", **key, "versions": [PHP]},
        "database_source": {"address": f"http://127.0.0.1:{port}/mariadb", **key},
        "database_series": SERIES,
    }


class _Handler(SimpleHTTPRequestHandler):
    def log_message(self, *_arguments: object) -> None:
        pass


@contextmanager
def serve_directory(directory: Path, port: int = 0) -> Iterator[int]:
    """Serve a directory on the loopback interface. Yield the port, which is a free one by default."""
    with ThreadingHTTPServer(("127.0.0.1", port), partial(_Handler, directory=str(directory))) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


@contextmanager
def serve(port: int = 0) -> Iterator[dict[str, Any]]:
    """Build and serve both repositories. Yield their inventory variables."""
    build()
    with serve_directory(ROOT / "public", port) as bound:
        yield variables(bound)


if __name__ == "__main__":
    with serve(PORT) as settings, suppress(KeyboardInterrupt):
        print(yaml.safe_dump(settings, sort_keys=False), flush=True)
        threading.Event().wait()
