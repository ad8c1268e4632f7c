# SPDX-License-Identifier: GPL-3.0-or-later
"""Download a pinned Node.js archive, verify and cache it, and install it in a builder."""

from __future__ import annotations

import platform
import time
from collections.abc import Callable
from http.client import HTTPException
from pathlib import Path
from urllib.request import urlopen

from trivet.containers.locks import locked
from trivet.containers.shell import run
from trivet.errors import BuildError
from trivet.release.build.archive import sha256_of
from trivet.release.build.context import BuildContext
from trivet.release.build.settings import MIB, BuildSettings
from trivet.release.project.nodejs import Archive

OFFICIAL_MIRROR = "https://nodejs.org/dist"
ARCHITECTURES = {"x86_64": "x64", "aarch64": "arm64"}
"""Maps kernel architecture names to those of Node.js."""
CACHE_FOLDER = ".nodejs"
"""Cannot collide with a project's cache, since project names never start with a dot. Not mounted in builders."""
PREFIX = "/usr/local"
"""On the build's ``PATH`` before Debian's programs, and after the tools that ``dependencies`` installs."""
IDLE_SECONDS = 30
DOWNLOAD_SECONDS = 900
MAX_DOWNLOAD_BYTES = 256 * MIB
MIRROR_HINT = "set nodejs_mirror in the inventory to a mirror of the Node.js downloads that this machine can reach"


def install_nodejs(work: BuildContext, archive: Archive) -> None:
    path = cached_archive(archive, work.settings, work.log.step)
    work.log.step(f"Installing Node.js {archive.version}.")
    copy = f"/var/tmp/{path.name}"
    run(["incus", "file", "push", "-q", str(path), f"{work.builder.name}{copy}"], own_session=True)
    options = [f"--file={copy}", f"--directory={PREFIX}", "--strip-components=1", "--no-same-owner"]
    work.builder.check_output(["tar", "--extract", "--gzip", *options], user=0)


def cached_archive(archive: Archive, settings: BuildSettings, progress: Callable[[str], None]) -> Path:
    """Return the path of the verified archive for this architecture, downloading it unless it is cached."""
    architecture = ARCHITECTURES.get(platform.machine())
    if architecture is None:
        raise BuildError(
            f"Node.js {archive.version} is not available for {platform.machine()}",
            "set `nodejs: system` in .trivet.yaml to build with Debian's Node.js",
        )
    expected = archive.sha256[architecture]
    path = settings.cache / CACHE_FOLDER / f"node-v{archive.version}-linux-{architecture}.tar.gz"
    with locked(path.with_suffix(".lock")):
        if path.is_file() and sha256_of(path) == expected:
            return path
        url = f"{mirror_url(settings)}/v{archive.version}/{path.name}"
        progress(f"Downloading {url}")
        partial = path.with_suffix(".partial")
        try:
            _download(url, partial)
            if (actual := sha256_of(partial)) != expected:
                raise BuildError(f"{url} has the SHA-256 checksum {actual}, expected {expected}", MIRROR_HINT)
            partial.replace(path)
        finally:
            partial.unlink(missing_ok=True)
    return path


def mirror_url(settings: BuildSettings) -> str:
    """Return the mirror's base URL. The error for an invalid URL omits it, because it may contain a password."""
    mirror = (settings.nodejs_mirror or OFFICIAL_MIRROR).rstrip("/")
    scheme, _, rest = mirror.partition("://")
    if scheme not in ("https", "http", "file") or "@" in rest:
        raise BuildError("nodejs_mirror must be an https://, http:// or file:// URL without credentials", MIRROR_HINT)
    return mirror


def _download(url: str, target: Path) -> None:
    deadline = time.monotonic() + DOWNLOAD_SECONDS
    try:
        with urlopen(url, timeout=IDLE_SECONDS) as response, target.open("wb") as file:
            while chunk := response.read1(MIB):
                file.write(chunk)
                if file.tell() > MAX_DOWNLOAD_BYTES:
                    raise BuildError(f"{url} is larger than {MAX_DOWNLOAD_BYTES // MIB} MiB", MIRROR_HINT)
                if time.monotonic() > deadline:
                    raise BuildError(f"the download of {url} took more than {DOWNLOAD_SECONDS} s", MIRROR_HINT)
    except (OSError, HTTPException, ValueError) as error:
        raise BuildError(f"cannot download {url}: {error}", MIRROR_HINT) from error
