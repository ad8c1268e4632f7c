# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a built Magento supports the environment's database, before anything is deployed."""

from __future__ import annotations

import fnmatch
import os
import re
import stat
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path

from trivet.errors import InputError
from trivet.node.services.application import segments
from trivet.node.specs.database import SERIES
from trivet.node.specs.service_spec import SettingValues
from trivet.release.build import Release
from trivet.release.runtime.magento import FILES, check_database_support

ROOT = "app"
"""The application's directory in a release archive."""
EXTRACT_TIMEOUT_SECONDS = 300.0
UNMATCHED_PATTERN = ("Not found in archive", "Exiting with failure status due to previous errors")
"""How tar reports a pattern that matches nothing, which is normal for applications other than Magento."""


def check_database(release: Release, terms: SettingValues, where: str) -> None:
    """Raise InputError if the release is a Magento that rejects the MariaDB version of the environment ``where``."""
    # Cache the result: reading the archive would add seconds to every redeploy.
    marker = release.directory / f"takes-mariadb-{terms[SERIES]}"
    if marker.exists():
        return
    with tempfile.TemporaryDirectory(prefix="trivet-") as directory:
        archive = _relevant_segments(release.archive, Path(directory) / "selected.tar.zst")
        if archive.stat().st_size and (errors := _extract(archive, directory)):
            raise InputError(
                f"cannot read release {release.name} to check its database version: {errors[0]}",
                f"check that zstd is installed, and that {tempfile.gettempdir()} has free space",
            )
        check_database_support(Path(directory) / ROOT, terms, where)
    with suppress(OSError):
        marker.touch()


def _extract(archive: Path, directory: str) -> list[str]:
    """Extract ``FILES`` and the symlinks of packages. Return tar's errors."""
    argv = ["tar", "--extract", "--zstd", "--file", str(archive), "--directory", directory]
    options = ["--no-same-owner", "--warning=none"]
    # Composer installs a package from the project's own repository as a symlink.
    links = ["--no-recursion", "--anchored", "--wildcards", "--no-wildcards-match-slash", f"{ROOT}/vendor/*/*"]
    files = ["--wildcards-match-slash", *(f"{ROOT}/{pattern}" for pattern in FILES)]
    result = subprocess.run(
        [*argv, *options, *links, *files],
        capture_output=True,
        check=False,
        env={**os.environ, "LC_ALL": "C"},
        errors="replace",
        timeout=EXTRACT_TIMEOUT_SECONDS,
    )
    lines = result.stderr.splitlines() or [f"tar exited with code {result.returncode}"]
    return [line for line in lines if not line.endswith(UNMATCHED_PATTERN)] if result.returncode else []


def _relevant_segments(archive: Path, selected: Path) -> Path:
    """Copy the segments with a symlink or one of ``FILES`` to ``selected``. Return the archive to extract."""
    if not (table := segments.read_table(archive)):
        return archive
    pattern = re.compile("|".join(fnmatch.translate(f"{ROOT}/{name}") for name in FILES))
    with archive.open("rb") as source, selected.open("wb") as target:
        for segment in table:
            if any(
                stat.S_ISLNK(item.mode) or pattern.match(item.name) for item in segments.read_members(source, segment)
            ):
                segments.copy_segments(source, [segment], target)
    return selected
