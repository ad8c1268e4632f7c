# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect Git LFS pointer files, which a tree contains in place of files that were not fetched."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterable, Sequence
from pathlib import Path

from trivet.errors import BuildError
from trivet.release.build.archive import read_file
from trivet.release.build.context import BuildContext
from trivet.text import abbreviate

POINTER_HEADER = b"version https://git-lfs.github.com/spec/v1\n"
MAX_POINTER_BYTES = 1023
"""Maximum size of a pointer file, according to the Git LFS specification."""
LIST_POINTERS_SCRIPT = f"""
while IFS= read -r name; do
  first=$(head -c {len(POINTER_HEADER) - 1} -- "./$name" 2>/dev/null | tr -d '\\0')
  if [ "$first" = "{POINTER_HEADER.decode().strip()}" ]; then
    printf '%s\\n' "$name"
  fi
done
"""


def find_pointers(folder: Path, files: Iterable[str]) -> tuple[str, ...]:
    return tuple(name for name in files if _is_pointer(f"{folder}/{name}"))


def _is_pointer(path: str) -> bool:
    status = os.lstat(path)
    if not stat.S_ISREG(status.st_mode) or not len(POINTER_HEADER) < status.st_size <= MAX_POINTER_BYTES:
        return False
    return b"".join(read_file(path)).startswith(POINTER_HEADER)


def warn_about_pointers(work: BuildContext, pointer_files: Sequence[str]) -> None:
    """Warn early about pointers, which fail the build unless the build hook replaces or removes them."""
    if pointer_files:
        work.log.warning(f"Found Git LFS pointers instead of files: {abbreviate(pointer_files, limit=3)}")


def reject_pointers(work: BuildContext, pointer_files: Sequence[str]) -> None:
    """Raise BuildError if any of the tree's pointers remain in the builder after the build hook."""
    # The script reads one name per line, so unprintable names cannot be checked and count as remaining.
    printable = [name for name in pointer_files if name.isprintable()]
    names = "".join(f"{name}\n" for name in printable)
    output = work.builder.run_script(LIST_POINTERS_SCRIPT, names).stdout if names else ""
    if remaining := [*(name for name in pointer_files if name not in printable), *output.splitlines()]:
        raise BuildError(
            f"The build contains Git LFS pointers instead of files: {abbreviate(remaining, limit=3)}. "
            "Commit the files themselves "
            "(git lfs pull; git lfs untrack PATTERN; git add --renormalize .), or fetch or remove them in the build "
            "hook. Aborted build."
        )
