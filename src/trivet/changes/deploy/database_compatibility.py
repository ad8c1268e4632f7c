# SPDX-License-Identifier: GPL-3.0-or-later
"""Refuses a Magento that would refuse the database: after its build, before anything of an environment is touched."""

from __future__ import annotations

import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path

from trivet.node.specs.contract import SettingValues
from trivet.node.specs.database import SERIES
from trivet.release.build import Release
from trivet.release.runtime.magento import FILES, check_built

ROOT = "app"
"""Folder of an archive that has the application."""
SECONDS = 300.0


def check_database(release: Release, terms: SettingValues, where: str) -> None:
    """Refuse a release of Magento that does not take the MariaDB of an environment.

    Args:
        where: the environment's name, for a reader.

    Raises:
        InputError: it does not; names both ways out.
    """
    # To read the archive of a shop takes seconds, at every redeploy.
    taken = release.directory / f"takes-mariadb-{terms[SERIES]}"
    if taken.exists():
        return
    with tempfile.TemporaryDirectory(prefix="trivet-") as folder:
        words = ["tar", "--extract", "--zstd", "--file", str(release.archive), "--directory", folder, "--no-same-owner"]
        # A package that composer found in the repository is a link to its folder there.
        links = ["--no-recursion", "--anchored", "--wildcards", "--no-wildcards-match-slash", f"{ROOT}/vendor/*/*"]
        files = ["--wildcards-match-slash", *(f"{ROOT}/{pattern}" for pattern in FILES)]
        # It ends with an error where a pattern fits nothing, as in every release of something else than Magento.
        subprocess.run([*words, *links, *files], capture_output=True, check=False, timeout=SECONDS)
        check_built(Path(folder) / ROOT, terms, where)
    with suppress(OSError):
        taken.touch()
