# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the provider with which ``ddev pull trivet`` downloads the exports."""

from __future__ import annotations

import re
from pathlib import Path

from trivet.errors import InputError
from trivet.operations.grid_address import check_destination, remote_of

FILE = ".ddev/providers/trivet.yaml"
PROVIDER = """\
# Sanitized data from Trivet: ddev auth ssh, then ddev pull trivet
environment_variables:
  TRIVET_GRID: "{grid}"
  TRIVET_BRANCH: "{branch}"

auth_command:
  command: |
    if ! ssh-add -l >/dev/null; then
      echo "The SSH agent has no key. Run: ddev auth ssh" >&2
      exit 1
    fi

db_pull_command:
  command: |
    set -eu -o pipefail
    cd /var/www/html/.ddev/.downloads
    ssh -nT "$TRIVET_GRID" export db "$TRIVET_BRANCH" >db.part
    gzip --test <db.part
    mv db.part db.sql.gz

files_pull_command:
  command: |
    set -eu -o pipefail
    cd /var/www/html/.ddev/.downloads
    mkdir -p files
    ssh -nT "$TRIVET_GRID" export media "$TRIVET_BRANCH" | gzip --decompress | tar --extract --file - --directory files
"""


def ddev_files(directory: Path, *, grid: str = "", branch: str = "production") -> dict[str, str]:
    """Return DDEV's provider file, by path.

    Args:
        grid: An SSH destination, such as git@grid.example; by default that of the Git remote ``trivet``.
        branch: BRANCH or PROJECT:BRANCH.
    """
    # DDEV passes the variables to a shell without quoting them.
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._/:-]*", branch):
        raise InputError(f"{branch!r} is not a valid branch name")
    if not directory.is_dir():
        raise InputError(f"{directory} is not a directory")
    if not grid:
        grid, project = remote_of(directory)
        branch = branch if ":" in branch else f"{project}:{branch}"
    return {FILE: PROVIDER.format(grid=check_destination(grid), branch=branch)}


def init_ddev(directory: Path, *, grid: str = "", branch: str = "production") -> list[str]:
    """Write the file of :func:`ddev_files`, and return its path in a list. Overwrites nothing."""
    text, file = ddev_files(directory, grid=grid, branch=branch)[FILE], directory / FILE
    try:
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("x", encoding="utf-8") as stream:
            stream.write(text)
    except OSError as error:
        raise InputError(
            f"{error.filename} cannot be written: {error.strerror}", "trivet project init --ddev --print"
        ) from error
    return [FILE]
