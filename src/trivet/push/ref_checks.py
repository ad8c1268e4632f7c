# SPDX-License-Identifier: GPL-3.0-or-later
"""What Git refuses only after its hook has run: seen here before anything is built.

``git receive-pack`` gives its hook refs that it will not move. A deploy for such a ref would serve what no branch has.
"""

from __future__ import annotations

import re
import stat
import subprocess
from collections.abc import Collection, Iterable
from contextlib import suppress
from pathlib import Path

from trivet.errors import InputError
from trivet.push import repository
from trivet.push.merge import Branches
from trivet.push.refs import BRANCH, Ref

SHALLOW = "shallow_*"
"""In the repository while Git takes a push: the commits whose parents the client does not have."""
APART_SECONDS = 5
"""Between that file and the folder of the new objects, which Git makes right after it."""
_COMMIT = re.compile(r"[0-9a-f]{40,64}")


def refuse(place: Path, refs: Collection[Ref], quarantine: str) -> None:
    """Refuse what Git would not take in the end.

    Args:
        place: the bare repository.
        refs: all that the push moves.
        quarantine: folder with the new objects, as Git names it to the hook; empty when there is none.

    Raises:
        InputError: a name excludes another one, a branch would be at no commit, or the history is cut off.
    """
    there = Branches(place, "").refs()
    # What the same push deletes goes first: so a branch is renamed.
    stay = there.keys() - {ref.name for ref in refs if ref.deleted}
    refuse_names([ref.name for ref in refs if ref.created and not ref.deleted], stay)
    wanted = [ref for ref in refs if not ref.deleted]
    cut = _cut(place, quarantine)
    with repository.opened(place, quarantine) as objects:
        for ref in wanted:
            _refuse_no_commit(objects, ref)
        if cut and _misses(objects, [ref.new for ref in wanted], there.values(), cut):
            raise InputError(
                "the history that is pushed is cut off (a shallow clone), and Git does not take it",
                "git fetch --unshallow, and push again; in CI have the whole history: "
                "`fetch-depth: 0` (GitHub, actions/checkout), `GIT_DEPTH: 0` (GitLab)",
            )


def refuse_names(new: Iterable[str], there: Iterable[str]) -> None:
    """Refuse a ref that is a folder of another one, or the other way round: Git keeps each as a file.

    Args:
        new: refs that are to be made.
        there: those of the repository.

    Raises:
        InputError: naming both.
    """
    names = sorted({*new})
    for name in names:
        for other in (*sorted(there), *names):
            if f"{other}/".startswith(f"{name}/") != f"{name}/".startswith(f"{other}/"):
                one, two = name.removeprefix(BRANCH), other.removeprefix(BRANCH)
                raise InputError(
                    f"Git cannot have {one} beside {two}: one name is a folder of the other",
                    f"push under another name, or remove {two} first: git push trivet --delete {two}",
                )


def _refuse_no_commit(objects: Path, ref: Ref) -> None:
    """Refuse what a branch cannot be at, such as an annotated tag, though a build finds its files."""
    if ref.name.startswith(BRANCH) and (kind := repository.kind(objects, ref.new)) != "commit":
        branch = ref.name.removeprefix(BRANCH)
        raise InputError(
            f"{branch} would be at a {kind}, and Git has branches at commits alone",
            f"push the commit that it names: git push trivet 'TAG^{{}}:{ref.name}'",
        )


def _cut(place: Path, quarantine: str) -> set[str]:
    """The commits whose parents the client does not have. Other pushes have such files, and killed ones leave them."""
    if not quarantine:
        return set()
    said = subprocess.run(["stat", "--format=%W", "--", quarantine], capture_output=True, text=True, check=False).stdout
    made = int(said) if said.strip().isdecimal() else 0
    found: set[str] = set()
    for path in place.glob(SHALLOW):
        # One of another push goes with it.
        with suppress(FileNotFoundError):
            seen = path.lstat()
            if stat.S_ISREG(seen.st_mode) and not (made and abs(seen.st_mtime - made) > APART_SECONDS):
                found.update(_COMMIT.findall(path.read_text(encoding="ascii", errors="replace")))
    return found


def _misses(objects: Path, wanted: Iterable[str], there: Iterable[str], cut: set[str]) -> bool:
    """Whether what is pushed stands on a commit that is cut off, and that no ref of the repository has whole."""
    try:
        return not cut.isdisjoint(repository.brought(objects, wanted, there))
    except InputError:
        # A parent is nowhere.
        return True
