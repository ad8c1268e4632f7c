# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the ref updates of a push, and map them to an environment."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from trivet.branches.names import environment_id
from trivet.errors import InputError
from trivet.push.settings import Project

BRANCH, TAG = "refs/heads/", "refs/tags/"
_ID = re.compile(r"[0-9a-f]{40}|[0-9a-f]{64}")
_NAME = re.compile(r"refs/[^\x00-\x20\x7f~^:?*\[\\]+")


@dataclass(frozen=True, slots=True)
class Ref:
    """One input line of the ``pre-receive`` hook (githooks(5)). An id of all zeros means "does not exist"."""

    old: str
    new: str
    name: str

    @property
    def deleted(self) -> bool:
        return not self.new.strip("0")

    @property
    def created(self) -> bool:
        return not self.old.strip("0")


@dataclass(frozen=True, slots=True)
class Push:
    """A branch update to deploy to an environment.

    Attributes:
        environment: The name of an inventory, or the id of a branch environment on this machine.
        old: The branch's previous commit; empty for a new branch.
        new: The commit to deploy.
    """

    branch: str
    environment: str
    old: str
    new: str


def parse_refs(lines: Iterable[str]) -> tuple[Ref, ...]:
    """Parse the input of the ``pre-receive`` hook."""
    refs = []
    for line in lines:
        parts = line.rstrip("\n").split(" ")
        if len(parts) != 3 or not (_ID.fullmatch(parts[0]) and _ID.fullmatch(parts[1]) and _NAME.fullmatch(parts[2])):
            raise InputError(f"{line.rstrip()!r} is not a valid pre-receive line")
        refs.append(Ref(*parts))
    return tuple(refs)


def resolve_push(refs: Iterable[Ref], project: Project) -> Push | None:
    """Return the update to deploy, or None if there is none, as when only tags are pushed.

    A push may deploy to only one environment. Git accepts or rejects its refs together, so if a second deploy failed,
    the first environment would run a commit that its branch does not have.

    Raises:
        InputError: A branch has no environment, a mapped branch would be deleted, or two branches would deploy.
    """
    pushes = [push for ref in refs if (push := _resolve_ref(ref, project)) is not None]
    if len(pushes) > 1:
        names = " and ".join(push.branch for push in pushes)
        raise InputError(f"{names} deploy to different environments: push one at a time")
    return pushes[0] if pushes else None


def _resolve_ref(ref: Ref, project: Project) -> Push | None:
    if ref.name.startswith(TAG):
        return None
    branch, is_branch = ref.name.removeprefix(BRANCH), ref.name.startswith(BRANCH)
    environment = project.branches.get(branch) if is_branch else None
    if ref.deleted:
        if environment is not None:
            raise InputError(f"cannot delete {branch}: it is the branch of the environment {environment}")
        return None
    if environment is None:
        if not (project.integration and is_branch):
            mapped = ", ".join(f"{name} deploys to {target}" for name, target in project.branches.items())
            raise InputError(f"{branch} is not mapped to an environment; {mapped}")
        environment = environment_id(project.name, branch)
    return Push(branch, environment, "" if ref.created else ref.old, ref.new)
