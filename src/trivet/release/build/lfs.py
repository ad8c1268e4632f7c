# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect Git LFS pointer files, which a tree contains in place of files that were not fetched."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from trivet.errors import BuildError
from trivet.release.build.work import Work

BEGIN = b"version https://git-lfs.github.com/spec/v1\n"
LONGEST_BYTES = 1023
"""Maximum size of a pointer file, according to the Git LFS specification."""
TOLD = 3
STILL_THERE = f"""
while IFS= read -r name; do
  if [ "$(head -c {len(BEGIN) - 1} -- "./$name" 2>/dev/null | tr -d '\\0')" = "{BEGIN.decode().strip()}" ]; then
    printf '%s\\n' "$name"
  fi
done
"""


def pointers(folder: Path, files: Iterable[str]) -> tuple[str, ...]:
    """Return those of ``files`` that are Git LFS pointers."""
    return tuple(name for name in files if _is_pointer(folder / name))


def _is_pointer(path: Path) -> bool:
    if path.is_symlink() or not len(BEGIN) < path.stat().st_size <= LONGEST_BYTES:
        return False
    with path.open("rb") as stream:
        return stream.read(len(BEGIN)) == BEGIN


def warn_of_pointers(work: Work, found: Sequence[str]) -> None:
    """Warn early about pointers, which fail the build unless the build hook replaces or removes them."""
    if found:
        work.log.warning(f"Found Git LFS pointers instead of files: {_told(found)}")


def refuse_pointers(work: Work, found: Sequence[str]) -> None:
    """Raise BuildError if any of the tree's pointers remain in the builder after the build hook."""
    # The script reads one name per line, so unprintable names cannot be checked and count as remaining.
    printable = [name for name in found if name.isprintable()]
    output = (
        work.builder.ask_script(STILL_THERE, "".join(f"{name}\n" for name in printable)).stdout if printable else ""
    )
    if remaining := [*(name for name in found if name not in printable), *output.splitlines()]:
        raise BuildError(
            f"The build contains Git LFS pointers instead of files: {_told(remaining)}. Commit the files themselves "
            "(git lfs pull; git lfs untrack PATTERN; git add --renormalize .), or fetch or remove them in the build "
            "hook. Aborted build."
        )


def _told(names: Sequence[str]) -> str:
    more = len(names) - TOLD
    return ", ".join(names[:TOLD]) + (f" and {more} more" if more > 0 else "")
