# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves branches in the repository of a project, as the account that owns it: what comes is pushed there as any other.

Root opens no repository of that account (see :mod:`trivet.push.repository`): each command of Git runs as its owner.
"""

from __future__ import annotations

import os
import pwd
import re
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path

from trivet.errors import ChangeHalted, InputError
from trivet.model.roles import PERSON_VARIABLE, to_variable
from trivet.push.refs import BRANCH

GIT_SECONDS = 120.0
SHOWN_COMMITS = 50
PATH = "/usr/local/bin:/usr/bin:/bin"
FOLLOWED = "refs/origin/"
"""Has the branches of another repository as they were fetched last; no client sees them."""
ADDRESS = "trivet.invalid"
"""Of who merges: Git wants an address for everybody."""
_TOLD = re.compile(r"remote: ?(.*?)\s*")

Say = Callable[[str], None]
"""Takes a line of the log."""


class Branches:
    """The branches of a bare repository.

    Args:
        repository: its folder.
        person: who acts: the name of a key, or an administrator.
        variables: that Git gets beside its own.
    """

    def __init__(self, repository: Path, person: str, variables: Mapping[str, str] | None = None) -> None:
        if not repository.is_dir():
            raise InputError(f"this machine has no repository {repository}", "trivet converge ENV, on the controller")
        self._repository = repository
        self._person = person
        self._variables = variables or {}

    def commit(self, branch: str) -> str | None:
        """The commit that a branch is at; None when there is no such branch."""
        done = self._git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{BRANCH}{branch}")
        return done.stdout.strip() if done.returncode == 0 else None

    def refs(self) -> dict[str, str]:
        """What each ref of the repository is at, by its whole name."""
        lines = self._must("for-each-ref", "--format=%(refname) %(objectname)").splitlines()
        return dict(line.split(" ", 1) for line in lines)

    def ahead(self, source: str, target: str) -> list[tuple[str, str]]:
        """Id and subject of the newest commits that a merge would bring.

        Raises:
            InputError: there is no such branch.
        """
        span = f"{self._there(target)}..{self._there(source)}"
        said = self._must(
            "log", f"--max-count={SHOWN_COMMITS}", "--abbrev=16", "--format=%h %<(120,trunc)%s", "-z", span
        )
        return [
            (name, subject.strip()) for name, _, subject in (line.partition(" ") for line in said.split("\0")) if name
        ]

    def begin(self, branch: str, at: str) -> bool:
        """Have a branch begin where another one is; whether it was made. One that there is stays where it is.

        Args:
            at: the other branch; nothing is made when Git does not have it.
        """
        commit = self.commit(at)
        if commit is None or self.commit(branch) is not None:
            return False
        self._must("update-ref", f"{BRANCH}{branch}", commit, "")
        return True

    def merge(self, source: str, target: str, say: Say) -> str:
        """Bring what a branch has into another one, which is deployed by that as by a push.

        It is moved on where it has nothing of its own, else it gets a merge commit.

        Args:
            say: takes each line of the push.

        Returns:
            the commit that the target is at.

        Raises:
            InputError: there is no such branch, nothing to merge, or they conflict.
            ChangeHalted: the push was refused, or failed.
        """
        theirs, ours = self._there(source), self._there(target)
        if self._is_within(theirs, ours):
            raise InputError(f"{target} has all that {source} has: there is nothing to merge")
        commit = theirs if self._is_within(ours, theirs) else self._merged(source, theirs, target, ours)
        if not self._pushed(f"{commit}:{BRANCH}{target}", say):
            raise ChangeHalted(f"{source} was not merged into {target}: the push says why", "trivet activity list")
        return commit

    def follow(self, origin: str, branch: str, say: Say) -> bool:
        """Have a branch as another repository has it now; whether it is live.

        Args:
            origin: address of the other repository.
            say: takes each line of the push.

        Raises:
            InputError: the other repository cannot be read, or has no such branch.
        """
        there = f"{FOLLOWED}{branch}"
        checked = ("-c", "fetch.fsckObjects=true", "fetch", "--quiet", "--no-tags", "--no-write-fetch-head")
        self._must(*checked, "--end-of-options", origin, f"+{BRANCH}{branch}:{there}")
        return self._pushed(f"+{there}:{BRANCH}{branch}", say)

    def _pushed(self, what: str, say: Say) -> bool:
        """Push to this very repository, whose hook deploys; whether it was taken."""
        words = ["push", "--porcelain", ".", what]
        with subprocess.Popen(
            self._words(*words), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        ) as push:
            assert push.stderr is not None
            for line in push.stderr:
                if found := _TOLD.fullmatch(line.rstrip("\n")):
                    say(found[1])
        return push.returncode == 0

    def _there(self, branch: str) -> str:
        if (commit := self.commit(branch)) is None:
            raise InputError(f"{self._repository.name} has no branch {branch}", f"git push trivet {branch}")
        return commit

    def _is_within(self, one: str, other: str) -> bool:
        return self._git("merge-base", "--is-ancestor", one, other).returncode == 0

    def _merged(self, source: str, theirs: str, target: str, ours: str) -> str:
        """A commit that has both, on no branch yet (git-merge-tree(1))."""
        tried = self._git("merge-tree", "--write-tree", "--name-only", "--no-messages", ours, theirs)
        tree, *files = tried.stdout.splitlines() or [""]
        if tried.returncode == 1:
            raise InputError(
                f"{source} and {target} both changed {', '.join(filter(None, files))}",
                f"git merge {target} in {source}, and push it",
            )
        if tried.returncode != 0:
            raise InputError(f"{source} cannot be merged into {target}: {tried.stderr.strip()}")
        message = f"Merge branch '{source}' into {target}"
        return self._must("commit-tree", tree, "-p", ours, "-p", theirs, "-m", message).strip()

    def _must(self, *words: str) -> str:
        done = self._git(*words)
        if done.returncode != 0:
            verb = next(word for word in words if word.replace("-", "").isalpha() and not word.startswith("-"))
            raise InputError(f"git {verb} failed: {' / '.join(done.stderr.strip().splitlines()[-3:])}")
        return done.stdout

    def _git(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            self._words(*words),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=GIT_SECONDS,
            check=False,
        )

    def _words(self, *words: str) -> list[str]:
        who = {f"GIT_{role}_{key}": value for role in ("AUTHOR", "COMMITTER") for key, value in self._names().items()}
        given = {
            "PATH": PATH,
            "HOME": "/",
            "LANG": "C.UTF-8",
            PERSON_VARIABLE: to_variable(self._person),
            **who,
            **self._variables,
        }
        variables = [f"{name}={value}" for name, value in given.items()]
        owner = self._repository.stat().st_uid
        become = [] if owner == os.geteuid() else ["runuser", "-u", pwd.getpwuid(owner).pw_name, "--"]
        return [*become, "env", "-i", *variables, "git", "-C", str(self._repository), *words]

    def _names(self) -> dict[str, str]:
        return {"NAME": self._person, "EMAIL": self._person if "@" in self._person else f"{self._person}@{ADDRESS}"}
