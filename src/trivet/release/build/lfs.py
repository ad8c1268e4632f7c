# SPDX-License-Identifier: GPL-3.0-or-later
"""Pointers of Git LFS: three lines of text where a tree came without the files that they stand for."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from trivet.errors import BuildError
from trivet.release.build.work import Work

BEGIN = b"version https://git-lfs.github.com/spec/v1\n"
LONGEST_BYTES = 1023
"""Of a pointer, by the specification of Git LFS."""
TOLD = 3
STILL_THERE = f"""
while IFS= read -r name; do
  if [ "$(head -c {len(BEGIN) - 1} -- "./$name" 2>/dev/null | tr -d '\\0')" = "{BEGIN.decode().strip()}" ]; then
    printf '%s\\n' "$name"
  fi
done
"""


def pointers(folder: Path, files: Iterable[str]) -> tuple[str, ...]:
    """The files of a folder that are pointers."""
    return tuple(name for name in files if _is_pointer(folder / name))


def _is_pointer(path: Path) -> bool:
    if path.is_symlink() or not len(BEGIN) < path.stat().st_size <= LONGEST_BYTES:
        return False
    with path.open("rb") as stream:
        return stream.read(len(BEGIN)) == BEGIN


def warn_of_pointers(work: Work, found: Sequence[str]) -> None:
    """Tell early what :func:`refuse_pointers` will refuse unless the build hook sees to it."""
    if found:
        work.log.warning(f"Git LFS has other files for: {_told(found)}")


def refuse_pointers(work: Work, found: Sequence[str]) -> None:
    """Refuse a build that has pointers where customers expect pictures. A hook may have fetched or removed them.

    Args:
        found: Those that the tree has.

    Raises:
        BuildError: Naming those that are left.
    """
    # No line of text can name a file whose name has a line end, or is no text.
    named = [name for name in found if name.isprintable()]
    said = work.builder.ask_script(STILL_THERE, "".join(f"{name}\n" for name in named)).stdout if named else ""
    if left := [*(name for name in found if name not in named), *said.splitlines()]:
        raise BuildError(
            f"Git LFS has the files, and the tree pointers to them: {_told(left)}. Commit the files themselves "
            "(git lfs pull; git lfs untrack PATTERN; git add --renormalize .), or fetch or remove them in the build "
            "hook. Aborted build."
        )


def _told(names: Sequence[str]) -> str:
    more = len(names) - TOLD
    return ", ".join(names[:TOLD]) + (f" and {more} more" if more > 0 else "")
