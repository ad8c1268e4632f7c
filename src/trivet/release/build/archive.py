# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate the builder's output file by file and repack it as a release archive.

The builder is untrusted. A release contains only directories, regular files and symlinks under ``app/``, owned by root
with mode 0755 or 0644. Identical files produce an identical archive. Each file's mtime is derived from its content, so
``ETag`` and ``If-Modified-Since`` stay correct across deploys, and comparing size and mtime finds changed files.
"""

from __future__ import annotations

import hashlib
import posixpath
import subprocess
import tarfile
import tempfile
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO

from trivet.errors import BuildError
from trivet.release.build.secrets import Secrets
from trivet.release.build.settings import MIB

ROOT = "app"
IN_MEMORY_BYTES = 16 * MIB
CHUNK_BYTES = MIB
BASE_MTIME = 1_000_000_000
MTIME_RANGE = 2**29
"""File mtimes fall within the 17 years after September 2001."""
MAX_SYMLINK_HOPS = 40
SETUID = 0o6000
COMPRESS = ("zstd", "-q", "-T2", "-5", "-f", "-o")


@dataclass(frozen=True)
class ArchiveRules:
    """Limits that a release archive must satisfy.

    Attributes:
        secrets: Values that no file may contain.
        mounts: Mount points; their paths must not pass through a symlink.
        largest_bytes: Maximum total size of all files.
        keep: Paths, relative to the application, of files whose content is returned to the caller.
    """

    secrets: Secrets
    mounts: Collection[str]
    largest_bytes: int
    largest_file_bytes: int
    keep: Collection[str] = ()


@dataclass
class ArchiveSummary:
    """Summary of a packed archive.

    Attributes:
        files: Number of files, including symlinks.
        size_bytes: Total uncompressed size.
        links: Symlink targets by path.
        kept: Content of the files listed in the rules' ``keep``.
    """

    files: int = 0
    size_bytes: int = 0
    links: dict[str, str] = field(default_factory=dict)
    kept: dict[str, bytes] = field(default_factory=dict)


def pack(source: IO[bytes], archive: Path, rules: ArchiveRules) -> ArchiveSummary:
    """Validate the tar stream ``source`` and write it, compressed, to ``archive``.

    Raises:
        BuildError: A file is not allowed in a release.
    """
    packed = ArchiveSummary()
    with (
        tempfile.TemporaryFile() as stderr,
        subprocess.Popen([*COMPRESS, str(archive)], stdin=subprocess.PIPE, stderr=stderr) as compressor,
    ):
        assert compressor.stdin is not None
        try:
            with (
                tarfile.open(fileobj=source, mode="r|") as reader,
                tarfile.open(fileobj=compressor.stdin, mode="w|", format=tarfile.GNU_FORMAT) as writer,
            ):
                for member in reader:
                    copy_member(member, reader, writer, rules, packed)
        except tarfile.TarError as error:
            raise BuildError(f"cannot read the builder's archive: {error}") from error
        except BrokenPipeError:
            # The exit code of zstd, checked below, gives the reason.
            pass
        with suppress(BrokenPipeError):
            compressor.stdin.close()
        if (code := compressor.wait()) != 0:
            stderr.seek(0)
            reason = stderr.read().decode(errors="replace").strip() or f"zstd exited with code {code}"
            raise BuildError(f"cannot compress the archive into {archive}: {reason}")
    _check_links(packed.links, rules.mounts)
    return packed


def copy_member(
    member: tarfile.TarInfo,
    reader: tarfile.TarFile,
    writer: tarfile.TarFile,
    rules: ArchiveRules,
    packed: ArchiveSummary,
) -> None:
    """Validate one tar member and write it with normalized owner, mode and mtime."""
    name = _validate_name(member.name)
    entry = tarfile.TarInfo(name)
    entry.uname = entry.gname = "root"
    entry.mtime = BASE_MTIME
    if member.issym():
        entry.type, entry.mode = tarfile.SYMTYPE, 0o777
        entry.linkname = packed.links[name] = _relative_target(name, member.linkname)
        packed.files += 1
        writer.addfile(entry)
    elif not (member.isdir() or member.isreg()):
        raise BuildError(f"{_display_path(name)} is not allowed in a release: it is not a file, directory or symlink")
    elif member.mode & SETUID:
        raise BuildError(
            f"{_display_path(name)} has the setuid or setgid bit (mode {member.mode & 0o7777:04o}), which is not"
            f" allowed in a release; run chmod ug-s {_display_path(name)}"
        )
    elif member.isdir():
        entry.type, entry.mode = tarfile.DIRTYPE, 0o755
        writer.addfile(entry)
    else:
        entry.mode = 0o755 if member.mode & 0o100 else 0o644
        packed.files += 1
        packed.size_bytes += member.size
        check_size(name, member.size, packed.size_bytes, rules)
        stream = reader.extractfile(member)
        assert stream is not None
        _copy_file(stream, entry, writer, rules, packed)


def _copy_file(
    stream: IO[bytes], entry: tarfile.TarInfo, writer: tarfile.TarFile, rules: ArchiveRules, packed: ArchiveSummary
) -> None:
    digest = hashlib.sha256()
    overlap = b""
    with tempfile.SpooledTemporaryFile(max_size=IN_MEMORY_BYTES) as content:
        while chunk := stream.read(CHUNK_BYTES):
            digest.update(chunk)
            content.write(chunk)
            if rules.secrets.occur_in(overlap + chunk):
                raise BuildError(
                    f"{_display_path(entry.name)} contains the value of a secret, which is not allowed in a release;"
                    " remove it in the build hook"
                )
            overlap = (overlap + chunk)[-rules.secrets.overlap :] if rules.secrets.overlap else b""
        entry.size = content.tell()
        entry.mtime = BASE_MTIME + int.from_bytes(digest.digest()[:4], "big") % MTIME_RANGE
        relative_path = entry.name.removeprefix(f"{ROOT}/")
        content.seek(0)
        if relative_path in rules.keep:
            packed.kept[relative_path] = content.read()
            content.seek(0)
        writer.addfile(entry, content)


def check_size(name: str, size: int, total: int, rules: ArchiveRules) -> None:
    """Raise BuildError if a file or the running total exceeds its size limit."""
    if size > rules.largest_file_bytes:
        raise BuildError(
            f"{_display_path(name)} is {size} bytes; the limit for one file is {rules.largest_file_bytes}"
            " (build setting `largest_file_bytes`)"
        )
    if total > rules.largest_bytes:
        raise BuildError(
            f"the application is at least {total} bytes; the limit for a release is {rules.largest_bytes}"
            " (build setting `largest_bytes`)"
        )


def _validate_name(name: str) -> str:
    parts = name.rstrip("/").split("/")
    if parts[0] != ROOT or ".." in parts or "" in parts:
        raise BuildError(f"the build archive contains {name!r}, which is outside the application")
    return "/".join(parts)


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
