# SPDX-License-Identifier: GPL-3.0-or-later
"""Build container images with mmdebstrap and import them. The base image has Debian, systemd, SSH and Python."""

from __future__ import annotations

import hashlib
import json
import os
import shlex
import tarfile
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from io import BytesIO
from pathlib import Path
from typing import Any

from trivet.containers.machine import CACHE_DIRECTORY, Progress, apt_proxy_environment, debian_mirror
from trivet.containers.shell import run, run_unchecked
from trivet.errors import GridError
from trivet.model.package_sources import PackageSource
from trivet.node.specs import debian

# As root, mmdebstrap 1.5 makes all visible mounts private, so it runs in its own mount namespace. In the host's, this
# would prevent Incus from adding mounts to running containers.
MMDEBSTRAP = ("unshare", "--mount", "mmdebstrap")
PACKAGES = (
    "ca-certificates",
    "dbus",
    "ifupdown",
    "iproute2",
    "iputils-ping",
    "netbase",
    "openssh-server",
    "procps",
    "python3",
    "python3-apt",
    "systemd",
    "systemd-sysv",
    "udev",
)


PREFIX = "trivet-"
"""Prefix of image aliases."""
MAX_AGE = timedelta(days=31)
"""An older image is rebuilt on its next use, to pick up Debian's updates."""

# Grid nodes are recreated rather than repaired, so package installations need not survive a power failure.
DPKG_OPTIONS = ("force-unsafe-io",)


@dataclass(frozen=True, slots=True)
class Recipe:
    """The contents of an image.

    Attributes:
        name: The kind of image; part of its alias.
        packages: Debian packages.
        commands: Shell commands to run after the packages are installed; ``$1`` is the image's root directory.
        sources: Additional apt source lines.
        release: Debian code name.
        package_sources: Repositories with the same key and apt preferences as on nodes. Their suite is ``release``.
    """

    name: str
    packages: tuple[str, ...]
    commands: tuple[str, ...]
    sources: tuple[str, ...] = ()
    release: str = debian.DEFAULT.name
    package_sources: tuple[PackageSource, ...] = ()

    @property
    def digest(self) -> str:
        """A 12-digit hash of the image's contents."""
        parts = [self.release, self.packages, self.commands, self.sources, DPKG_OPTIONS, debian_mirror()]
        for source in self.package_sources:
            parts.append((source.address, source.component, source.fingerprint or str(source.key), source.preferences))
        return hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:12]

    @property
    def alias(self) -> str:
        """The image's name in Incus."""
        return f"{PREFIX}{self.name}-{self.digest}"


NODE_COMMANDS = (
    # Each node generates its own host keys and machine id on first start.
    "rm -f $1/etc/ssh/ssh_host_*",
    ": > $1/etc/machine-id",
    "chroot $1 systemctl disable systemd-networkd systemd-resolved || true",
    "chroot $1 systemctl mask systemd-binfmt.service systemd-networkd-wait-online.service",
)


def node_image(release: str) -> Recipe:
    return Recipe(release, PACKAGES, NODE_COMMANDS, release=release)


def ensure_image(progress: Progress, recipe: Recipe) -> str:
    """Build and import an image if it is missing or outdated, remove other outdated ones, and return its alias.

    If a rebuild fails, the outdated image is used, so that a deploy does not depend on Debian's mirror.

    Raises:
        GridError: The image does not exist and cannot be built.
        InputError: The key of a package source is unreadable or has the wrong fingerprint.
    """
    alias = recipe.alias
    known = {name: image for image in _images() for name in _aliases(image)}
    if alias in known and not is_old(known[alias]["uploaded_at"]):
        return alias
    root = CACHE_DIRECTORY / "images" / f"{alias}.tar"
    if not root.exists() or _is_old_file(root):
        progress(f"building the image {recipe.name} (about 30 s)")
        try:
            _build(root, recipe)
        except GridError as error:
            if alias not in known:
                raise
            progress(f"W: the image {recipe.name} is over a month old and cannot be rebuilt: {error.message}")
            return alias
    _remove_old(known)
    progress(f"importing the image {recipe.name}")
    with tempfile.TemporaryDirectory() as folder:
        metadata = Path(folder) / "metadata.tar"
        _write_metadata(metadata, recipe.release)
        run(["incus", "image", "import", str(metadata), str(root), "--alias", alias], timeout=300)
    return alias


def is_old(created_at: str) -> bool:
    return datetime.now(UTC) - datetime.fromisoformat(created_at) > MAX_AGE


def _images() -> list[dict[str, Any]]:
    return list(json.loads(run(["incus", "image", "list", "--format", "json"])))


def _aliases(image: dict[str, Any]) -> list[str]:
    """Return the image's aliases that Trivet created."""
    return [alias["name"] for alias in image["aliases"] if alias["name"].startswith(PREFIX)]


def _remove_old(known: Mapping[str, dict[str, Any]]) -> None:
    """Delete outdated images and their tar files. Existing containers do not depend on them."""
    for alias, image in known.items():
        if is_old(image["uploaded_at"]):
            run_unchecked(["incus", "image", "delete", alias])
    for file in (CACHE_DIRECTORY / "images").glob(f"{PREFIX}*.tar"):
        # A concurrent build of another image also renames and removes files here.
        with suppress(FileNotFoundError):
            if _is_old_file(file):
                file.unlink()


def _is_old_file(file: Path) -> bool:
    return datetime.now(UTC) - datetime.fromtimestamp(file.stat().st_mtime, UTC) > MAX_AGE


def _build(root: Path, recipe: Recipe) -> None:
    with tempfile.TemporaryDirectory() as folder:
        _bootstrap(root, recipe, _source_options(recipe, Path(folder)))


def _source_options(recipe: Recipe, folder: Path) -> list[str]:
    """Stage the apt configuration of the package sources. Return the options with which mmdebstrap uses it."""
    if not recipe.package_sources:
        return []
    for source in recipe.package_sources:
        for path, content in replace(source, suite=recipe.release).apt_files().items():
            file = folder / path.lstrip("/")
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
    # mmdebstrap runs this machine's apt, which looks for keys outside the image. So the paths have the image's
    # directory as a prefix while packages are installed.
    files = "$1/etc/apt/sources.list.d/trivet-*.sources"
    return [
        f"--setup-hook=(umask 022; cp -r --no-preserve=mode {shlex.quote(str(folder))}/etc $1/)",
        f'--setup-hook=sed -i "s|^Signed-By: |&$1|" {files}',
        f'--customize-hook=sed -i "s|^Signed-By: $1|Signed-By: |" {files}',
    ]


def _bootstrap(root: Path, recipe: Recipe, options: list[str]) -> None:
    root.parent.mkdir(parents=True, exist_ok=True)
    mirror, security = debian_mirror()
    staged = root.with_suffix(".part.tar")
    run(
        [
            *MMDEBSTRAP,
            "--variant=minbase",
            "--include=" + ",".join(recipe.packages),
            *(f"--dpkgopt={option}" for option in DPKG_OPTIONS),
            *options,
            *(f"--customize-hook={command}" for command in recipe.commands),
            recipe.release,
            str(staged),
            f"deb {mirror} {recipe.release} main",
            f"deb {mirror} {recipe.release}-updates main",
            f"deb {security} {recipe.release}-security main",
            *recipe.sources,
        ],
        timeout=900,
        environment={**os.environ, **apt_proxy_environment()},
    )
    staged.replace(root)


def _write_metadata(path: Path, release: str) -> None:
    text = (
        f"architecture: {os.uname().machine}\ncreation_date: 1700000000\n"
        f"properties:\n  os: Debian\n  release: {release}\n"
    ).encode()
    with tarfile.open(path, "w") as archive:
        entry = tarfile.TarInfo("metadata.yaml")
        entry.size = len(text)
        archive.addfile(entry, BytesIO(text))
