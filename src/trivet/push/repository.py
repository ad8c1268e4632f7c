# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the objects of a push as root, without opening the repository of the ``git`` account.

A repository's configuration can make Git run programs, and that account can edit it. So root reads only the objects,
through a temporary repository of its own.
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from trivet.errors import InputError

ALTERNATES = "GIT_ALTERNATE_OBJECT_DIRECTORIES"
GIT_SECONDS = 120.0


def object_directories(repository: Path, quarantine: str) -> tuple[Path, ...]:
    """Return the object directories of a push.

    Args:
        quarantine: The directory with the pushed objects, as Git passes it to the hook; empty if there is none.
            It must belong to ``repository``.
    """
    objects = (repository / "objects").resolve()
    if not quarantine:
        return (objects,)
    new = Path(quarantine).resolve()
    if new.parent != objects or not new.is_dir():
        raise InputError(f"{quarantine} is not an object directory of {repository.name}")
    return (new, objects)


@contextmanager
def open_objects(repository: Path, quarantine: str) -> Iterator[Path]:
    """Yield a temporary repository with access to the objects of a push.

    Meanwhile GIT_ALTERNATE_OBJECT_DIRECTORIES is set in this process, and must be passed on to Git.
    """
    directories = object_directories(repository, quarantine)
    if any(":" in str(directory) or '"' in str(directory) for directory in directories):
        raise InputError(f"the path {repository} contains a character that Git cannot handle")
    previous = os.environ.get(ALTERNATES)
    with tempfile.TemporaryDirectory(prefix="trivet-push-") as scratch:
        temporary = Path(scratch) / "repository.git"
        _git(["init", "--quiet", "--bare", "--template=", str(temporary)], Path(scratch))
        os.environ[ALTERNATES] = ":".join(map(str, directories))
        try:
            yield temporary
        finally:
            if previous is None:
                del os.environ[ALTERNATES]
            else:
                os.environ[ALTERNATES] = previous


def count_commits(repository: Path, old: str, new: str) -> int:
    """Count the commits between ``old``, which is empty for a new branch, and ``new``."""
    known = [f"^{old}"] if old else []
    return int(_git(["rev-list", "--count", "--end-of-options", new, *known], repository).strip())


def object_type(repository: Path, name: str) -> str:
    """Return an object's type: commit, tag, tree or blob."""
    return _git(["cat-file", "-t", name], repository).strip()


def new_commits(repository: Path, new: Iterable[str], known: Iterable[str]) -> set[str]:
    """Return the commits reachable from ``new`` but not from ``known``. Raise an InputError for a missing parent."""
    revisions = "".join([*(f"{name}\n" for name in new), *(f"^{name}\n" for name in known)])
    return set(_git(["rev-list", "--ignore-missing", "--stdin"], repository, revisions).split())


def _git(arguments: list[str], directory: Path, stdin: str = "") -> str:
    # Drop the hook's other GIT_* variables: Git 2.47 refuses `init` inside a quarantine.
    variables = {name: value for name, value in os.environ.items() if name == ALTERNATES or not name.startswith("GIT_")}
    completed = subprocess.run(
        ["git", *arguments],
        cwd=directory,
        env={**variables, "GIT_CONFIG_NOSYSTEM": "1", "LC_ALL": "C"},
        input=stdin,
        capture_output=True,
        text=True,
        timeout=GIT_SECONDS,
        check=False,
    )
    if completed.returncode != 0:
        raise InputError(f"git {arguments[0]} failed: {' / '.join(completed.stderr.strip().splitlines()[-3:])}")
    return completed.stdout
