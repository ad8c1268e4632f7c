# SPDX-License-Identifier: GPL-3.0-or-later
"""Reject, before the build, the ref updates that Git would reject only after the hook has run.

``git receive-pack`` passes such refs to its hook anyway. Deploying one would serve a commit that is on no branch.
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
"""Temporary files in which Git lists the commits whose parents the pushing client does not have."""
MAX_CREATION_GAP_SECONDS = 5
"""The maximum time between that file and the quarantine directory, which Git creates right after it."""
_COMMIT = re.compile(r"[0-9a-f]{40,64}")


def check_refs(bare_repository: Path, refs: Collection[Ref], quarantine: str) -> None:
    """Raise an InputError for conflicting ref names, a branch that is not at a commit, or a shallow history.

    Args:
        quarantine: The directory with the pushed objects, as Git passes it to the hook; empty if there is none.
    """
    existing = Branches(bare_repository, "").refs()
    # Git applies deletions first, so a single push can rename a branch.
    remaining = existing.keys() - {ref.name for ref in refs if ref.deleted}
    updates = [ref for ref in refs if not ref.deleted]
    check_ref_names([ref.name for ref in updates if ref.created], remaining)
    boundary = _shallow_boundary(bare_repository, quarantine)
    with repository.open_objects(bare_repository, quarantine) as objects:
        for ref in updates:
            _check_is_commit(objects, ref)
        if boundary and _is_history_incomplete(objects, [ref.new for ref in updates], existing.values(), boundary):
            raise InputError(
                "cannot push from a shallow clone: Git rejects the incomplete history",
                "git fetch --unshallow, and push again; in CI, fetch the full history: "
                "`fetch-depth: 0` (GitHub, actions/checkout), `GIT_DEPTH: 0` (GitLab)",
            )


def check_ref_names(new: Iterable[str], existing: Iterable[str]) -> None:
    """Reject a new ref whose name is a directory of another ref, or the reverse. Git stores each ref as a file."""
    names = sorted({*new})
    for name in names:
        for other in (*sorted(existing), *names):
            if f"{other}/".startswith(f"{name}/") != f"{name}/".startswith(f"{other}/"):
                branch, other_branch = name.removeprefix(BRANCH), other.removeprefix(BRANCH)
                raise InputError(
                    f"cannot create {branch} while {other_branch} exists: one name is a path prefix of the other",
                    f"push under another name, or remove {other_branch} first: git push trivet --delete {other_branch}",
                )


def _check_is_commit(objects: Path, ref: Ref) -> None:
    """Reject a branch that points to anything but a commit, such as an annotated tag, although it could be built."""
    if ref.name.startswith(BRANCH) and (kind := repository.object_type(objects, ref.new)) != "commit":
        branch = ref.name.removeprefix(BRANCH)
        raise InputError(
            f"{branch} would point to a {kind}, but a branch must point to a commit",
            f"push the tagged commit: git push trivet 'TAG^{{}}:{ref.name}'",
        )


def _shallow_boundary(bare_repository: Path, quarantine: str) -> set[str]:
    """Return the client's shallow boundary commits, ignoring the files of concurrent or killed pushes."""
    if not quarantine:
        return set()
    output = subprocess.run(
        ["stat", "--format=%W", "--", quarantine], capture_output=True, text=True, check=False
    ).stdout
    created_at = int(output) if output.strip().isdecimal() else 0
    commits: set[str] = set()
    for path in bare_repository.glob(SHALLOW):
        # A concurrent push deletes its file when it ends.
        with suppress(FileNotFoundError):
            status = path.lstat()
            if stat.S_ISREG(status.st_mode) and not (
                created_at and abs(status.st_mtime - created_at) > MAX_CREATION_GAP_SECONDS
            ):
                commits.update(_COMMIT.findall(path.read_text(encoding="ascii", errors="replace")))
    return commits


def _is_history_incomplete(objects: Path, pushed: Iterable[str], existing: Iterable[str], boundary: set[str]) -> bool:
    """Return whether the pushed history includes a shallow boundary commit that no existing ref contains."""
    try:
        return not boundary.isdisjoint(repository.new_commits(objects, pushed, existing))
    except InputError:
        # A parent commit is missing.
        return True
