# SPDX-License-Identifier: GPL-3.0-or-later
"""Download Debian packages on the grid machine for a branch container, which may have no network access."""

from __future__ import annotations

import os
import shutil
import tarfile
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from trivet.branches.containers import APPLICATION, Containers
from trivet.containers.locks import locked
from trivet.containers.machine import CACHE_DIRECTORY, apt_proxy_environment, debian_mirror
from trivet.containers.shell import run_unchecked
from trivet.errors import GridError
from trivet.model.package_sources import PackageSource
from trivet.node.specs.debian import Release

APT_ROOTS = CACHE_DIRECTORY / "branch-apt"
"""Caches apt's state per Debian release, so that package lists are downloaded only when they change."""
DEBIAN_KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
PACKAGE_DIRECTORY = "/var/tmp/trivet-packages"
"""The path in the container that receives the packages."""
TIMEOUT_SECONDS = 900.0


@contextmanager
def staged_packages(
    containers: Containers, packages: Sequence[str], release: Release, source: PackageSource | None
) -> Iterator[str]:
    """Copy packages and their missing dependencies into the application container, and yield their directory.

    Raises:
        GridError: The download or the copy failed.
        InputError: The source's signing key cannot be verified.
    """
    status = containers.run_command(APPLICATION, ["cat", "/var/lib/dpkg/status"])
    extract = ["sh", "-ec", 'rm -rf "$1"; mkdir "$1"; tar --extract --directory "$1"', "sh", PACKAGE_DIRECTORY]
    try:
        with tempfile.TemporaryFile() as stream:
            with _downloaded(packages, status, release, source) as files, tarfile.open(fileobj=stream, mode="w") as tar:
                for file in files:
                    tar.add(file, file.name)
            stream.seek(0)
            containers.run_command(APPLICATION, extract, stdin=stream, seconds=TIMEOUT_SECONDS)
        yield PACKAGE_DIRECTORY
    finally:
        containers.try_command(APPLICATION, ["rm", "-rf", PACKAGE_DIRECTORY])


@contextmanager
def _downloaded(
    packages: Sequence[str], status: str, release: Release, source: PackageSource | None
) -> Iterator[list[Path]]:
    """Yield the files that apt would install on a system with this dpkg status."""
    root = APT_ROOTS / release.name
    with locked(APT_ROOTS / f"{release.name}.lock"):
        environment = {
            **os.environ,
            **apt_proxy_environment(),
            "APT_CONFIG": str(_configure(root, status, release, source)),
        }
        # Continue if the update fails: the unreachable repository may not be needed for these packages.
        update = run_unchecked(
            ["apt-get", "--error-on=any", "update"], environment=environment, timeout=TIMEOUT_SECONDS
        )
        download = ["apt-get", "--yes", "--download-only", "--no-install-recommends", "--no-remove", "install", "--"]
        result = run_unchecked([*download, *packages], environment=environment, timeout=TIMEOUT_SECONDS)
        if result.returncode != 0:
            lines = (line for line in (result.stderr + update.stderr).splitlines() if line.startswith("E: "))
            raise GridError(
                f"cannot download {', '.join(packages)}: {'; '.join(list(lines)[:3])}",
                "check php_source in the inventory of the project's first environment",
            )
        yield sorted((root / "var/cache/apt/archives").glob("*.deb"))


def _configure(root: Path, status: str, release: Release, source: PackageSource | None) -> Path:
    """Write an apt configuration under ``root``, and return the path of its main file."""
    for directory in ("etc", "var/cache"):
        shutil.rmtree(root / directory, ignore_errors=True)
    for directory in ("etc/apt/apt.conf.d", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"):
        (root / directory).mkdir(parents=True, exist_ok=True)
    mirror, security = debian_mirror()
    suites = ((mirror, release.name), (mirror, f"{release.name}-updates"), (security, f"{release.name}-security"))
    files = {
        "apt.conf": (
            f'Dir "{root}";\nDir::State::Status "{root}/status";\n'
            'Acquire::Languages "none";\nAPT::Get::List-Cleanup "false";\n'
        ).encode(),
        "status": status.encode(),
        "etc/apt/sources.list": "".join(
            f"deb [signed-by={DEBIAN_KEYRING}] {address} {suite} main\n" for address, suite in suites
        ).encode(),
    }
    for name, content in (source.apt_files() if source else {}).items():
        # Apt does not resolve key paths relative to Dir.
        prefixed = content.replace(b"Signed-By: /", f"Signed-By: {root}/".encode())
        files[name.lstrip("/")] = prefixed if name.endswith(".sources") else content
    for name, content in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(content)
    return root / "apt.conf"
