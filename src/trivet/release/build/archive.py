# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate the result of a build file by file, and list it as the members of a release archive.

The builder is untrusted. A release contains only directories, regular files and symlinks under ``app/``, owned by root
with mode 0755 or 0644. Identical files produce an identical archive. Each file's mtime is derived from its content, so
``ETag`` and ``If-Modified-Since`` stay correct across deploys, and comparing size and mtime finds changed files.
"""

from __future__ import annotations

import hashlib
import os
import posixpath
import stat
from collections.abc import Callable, Collection, Iterator, Mapping, MutableMapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.errors import BuildError
from trivet.node.services.application.segments import BLOCK_BYTES, Member
from trivet.release.build.secrets import Secrets

ROOT = "app"
MAX_SYMLINK_HOPS = 40
SETUID = stat.S_ISUID | stat.S_ISGID
OMITTED_PATHS = (".magento", ".platform")
OMITTED_NAME = ".git"

Entry = tuple[str, os.stat_result]
"""A path relative to the application, and its ``lstat``."""


@dataclass(frozen=True)
class ArchiveRules:
    """Limits that a release archive must satisfy.

    Attributes:
        secrets: Values that no file may contain.
        mounts: Mount points; their paths must not pass through a symlink.
        largest_bytes: Maximum total size of all files.
    """

    secrets: Secrets
    mounts: Collection[str]
    largest_bytes: int
    largest_file_bytes: int


def walk(folder: Path, descend: Callable[[str], bool] = lambda _path: True) -> Iterator[Entry]:
    """Yield everything below a directory in the order of an archive. Symlinks are not followed."""
    pending = _children(folder, "")
    while pending:
        path, status = pending.pop()
        yield path, status
        if stat.S_ISDIR(status.st_mode) and descend(path):
            pending += _children(folder, f"{path}/")


def _children(folder: Path, prefix: str) -> list[Entry]:
    with os.scandir(f"{folder}/{prefix}") as children:
        ordered = sorted(children, key=lambda child: os.fsencode(child.name), reverse=True)
    return [(prefix + child.name, child.stat(follow_symlinks=False)) for child in ordered]


def _is_included(path: str) -> bool:
    return path not in OMITTED_PATHS and path.rpartition("/")[2] != OMITTED_NAME


def list_members(folder: Path, rules: ArchiveRules, hashes: MutableMapping[str, str]) -> list[Member]:
    """Validate a built application, and return the members of its archive. Nothing may be writing to it.

    Args:
        hashes: The SHA-256 of files that are known to contain no secret, by path. The other files are read and added.

    Raises:
        BuildError: A file is not allowed in a release.
    """
    members, total = [Member(ROOT, stat.S_IFDIR | 0o755)], 0
    try:
        for path, status in walk(folder, _is_included):
            if _is_included(path):
                members.append(member := describe(folder, (path, status), rules, hashes))
                check_total(total := total + member.size, rules)
    except OSError as error:
        path = os.fsdecode(error.filename or "").removeprefix(str(folder))
        raise BuildError(f"cannot read {_display_path(ROOT + path)[:200]}: {error.strerror}") from error
    _check_links({item.name: item.content for item in members if stat.S_ISLNK(item.mode)}, rules.mounts)
    return members


def describe(folder: Path, entry: Entry, rules: ArchiveRules, hashes: MutableMapping[str, str]) -> Member:
    """Validate one entry, and return it with a normalized mode. See :func:`list_members`."""
    path, status = entry
    name, mode = f"{ROOT}/{path}", status.st_mode
    if stat.S_ISLNK(mode):
        return Member(name, stat.S_IFLNK | 0o777, 0, _relative_target(name, os.readlink(folder / path)))  # noqa: PTH115
    if not (stat.S_ISDIR(mode) or stat.S_ISREG(mode)):
        raise BuildError(f"{_display_path(name)} is not allowed in a release: it is not a file, directory or symlink")
    if mode & SETUID:
        raise BuildError(
            f"{_display_path(name)} has the setuid or setgid bit (mode {mode & 0o7777:04o}), which is not"
            f" allowed in a release; run chmod ug-s {_display_path(name)}"
        )
    if stat.S_ISDIR(mode):
        return Member(name, stat.S_IFDIR | 0o755)
    if status.st_size > rules.largest_file_bytes:
        raise BuildError(
            f"{_display_path(name)} is {status.st_size} bytes; the limit for one file is {rules.largest_file_bytes}"
            " (build setting `largest_file_bytes`)"
        )
    if path not in hashes:
        hashes[path] = _hash_file(f"{folder}/{path}", name, rules.secrets)
    return Member(name, stat.S_IFREG | (0o755 if mode & stat.S_IXUSR else 0o644), status.st_size, hashes[path])


def _hash_file(path: str, name: str, secrets: Secrets) -> str:
    digest, overlap = hashlib.sha256(), b""
    for block in read_file(path):
        digest.update(block)
        if secrets.occur_in(overlap + block):
            raise BuildError(
                f"{_display_path(name)} contains the value of a secret, which is not allowed in a release;"
                " remove it in the build hook"
            )
        overlap = (overlap + block)[-secrets.overlap :] if secrets.overlap else b""
    return digest.hexdigest()


def read_file(path: str) -> Iterator[bytes]:
    """Yield the content of a file that is not a symlink."""
    descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_CLOEXEC)
    try:
        while block := os.read(descriptor, BLOCK_BYTES):
            yield block
    finally:
        os.close(descriptor)


def check_total(total: int, rules: ArchiveRules) -> None:
    if total > rules.largest_bytes:
        raise BuildError(
            f"the application is at least {total} bytes; the limit for a release is {rules.largest_bytes}"
            " (build setting `largest_bytes`)"
        )


def hidden_mounts(members: Sequence[Member], mounts: Collection[str]) -> list[str]:
    """Return the mounts that will hide some of the members."""
    parents = {member.name.rpartition("/")[0] for member in members}
    return [mount for mount in mounts if f"{ROOT}/{mount.strip('/')}" in parents]


def _relative_target(name: str, target: str) -> str:
    """Return a symlink target, made relative if it is under ``/app`` so that it resolves wherever it is unpacked."""
    if target == f"/{ROOT}" or target.startswith(f"/{ROOT}/"):
        return posixpath.relpath(target.lstrip("/"), posixpath.dirname(name))
    if target.startswith("/"):
        raise BuildError(
            f"{_display_path(name)} is a link to {target}, which is not part of the release; link to a path within /app"
        )
    return target


def _check_links(links: Mapping[str, str], mounts: Collection[str]) -> None:
    for name, target in sorted(links.items()):
        if not _stays_inside(name, links):
            raise BuildError(f"{_display_path(name)} is a link to {target}, which is outside the application")
    for mount in sorted(mounts):
        parts = mount.strip("/").split("/")
        for depth in range(1, len(parts) + 1):
            path = "/".join([ROOT, *parts[:depth]])
            if path in links:
                raise BuildError(
                    f"the path of the mount `{mount}` passes through {_display_path(path)}, a link to {links[path]};"
                    " replace the link with a directory, or remove it from the build"
                )


def _stays_inside(name: str, links: Mapping[str, str]) -> bool:
    """Return whether a symlink, followed through any other symlinks, stays inside the application."""
    resolved: list[str] = []
    remaining = name.split("/")[::-1]
    followed = 0
    while remaining:
        part = remaining.pop()
        if part == "..":
            if len(resolved) <= 1:
                return False
            resolved.pop()
        elif part not in ("", "."):
            resolved.append(part)
            target = links.get("/".join(resolved))
            if target is not None:
                followed += 1
                if followed > MAX_SYMLINK_HOPS:
                    # A symlink loop cannot escape.
                    return True
                resolved.pop()
                remaining += target.split("/")[::-1]
    return True


def _display_path(name: str) -> str:
    return "/" + name.encode("utf-8", "surrogateescape").decode("utf-8", "replace")


def sha256_of(path: Path) -> str:
    with path.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()
