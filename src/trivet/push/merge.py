# SPDX-License-Identifier: GPL-3.0-or-later
"""Update branches in a project's repository by pushing to it locally, so that they deploy like any other push.

Git always runs as the repository's owner, because root must not open it (see :mod:`trivet.push.repository`).
"""

from __future__ import annotations

import os
import pwd
import re
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path

from trivet.errors import ChangeHalted, InputError
from trivet.push.command import git_environment
from trivet.push.refs import BRANCH

GIT_SECONDS = 120.0
SHOWN_COMMITS = 50
UPSTREAM_REFS = "refs/origin/"
"""The last fetched branches of the upstream repository. Hidden from clients."""
EMAIL_DOMAIN = "trivet.invalid"
"""The email domain for merge commits, because Git requires an address."""
_REMOTE_LINE = re.compile(r"remote: ?(.*?)\s*")

LineCallback = Callable[[str], None]


class Branches:
    """The branches of a bare repository.

    Args:
        user: The acting user: the name of a key, or an administrator.
        variables: Extra environment variables for Git.
    """

    def __init__(self, repository: Path, user: str, variables: Mapping[str, str] | None = None) -> None:
        if not repository.is_dir():
            raise InputError(f"this machine has no repository {repository}", "trivet converge ENV, on the controller")
        self._repository = repository
        self._user = user
        self._variables = variables or {}

    def commit(self, branch: str) -> str | None:
        completed = self._git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{BRANCH}{branch}")
        return completed.stdout.strip() if completed.returncode == 0 else None

    def refs(self) -> dict[str, str]:
        """Return the object id of every ref, by its full name."""
        lines = self._git_output("for-each-ref", "--format=%(refname) %(objectname)").splitlines()
        return dict(line.split(" ", 1) for line in lines)

    def ahead(self, source: str, target: str) -> list[tuple[str, str]]:
        """Return the id and subject of the newest commits that a merge would add to ``target``."""
        revision_range = f"{self._require_commit(target)}..{self._require_commit(source)}"
        output = self._git_output(
            "log", f"--max-count={SHOWN_COMMITS}", "--abbrev=16", "--format=%h %<(120,trunc)%s", "-z", revision_range
        )
        return [
            (name, subject.strip()) for name, _, subject in (line.partition(" ") for line in output.split("\0")) if name
        ]

    def begin(self, branch: str, start: str) -> bool:
        """Create a branch from the branch ``start``. Return False if it exists already, or if ``start`` does not."""
        commit = self.commit(start)
        if commit is None or self.commit(branch) is not None:
            return False
        self._git_output("update-ref", f"{BRANCH}{branch}", commit, "")
        return True

    def merge(self, source: str, target: str, on_line: LineCallback) -> str:
        """Merge ``source`` into ``target``, by fast-forward if possible, and deploy it. Return the new commit.

        Raises:
            InputError: A branch does not exist, there is nothing to merge, or there are conflicts.
            ChangeHalted: The push was refused or failed.
        """
        theirs, ours = self._require_commit(source), self._require_commit(target)
        if self.is_ancestor(theirs, ours):
            raise InputError(f"nothing to merge: {target} already contains {source}")
        commit = theirs if self.is_ancestor(ours, theirs) else self._create_merge_commit(source, theirs, target, ours)
        if not self._push(f"{commit}:{BRANCH}{target}", on_line):
            raise ChangeHalted(
                f"{source} was not merged into {target}: see the log of the push", "trivet activity list"
            )
        return commit

    def follow(self, origin: str, branch: str, on_line: LineCallback) -> bool:
        """Fetch a branch from the upstream repository and deploy it. Return whether the deploy succeeded.

        Raises:
            InputError: The fetch failed.
        """
        tracking_ref = f"{UPSTREAM_REFS}{branch}"
        self.fetch(origin, f"{BRANCH}{branch}", tracking_ref)
        return self._push(f"+{tracking_ref}:{BRANCH}{branch}", on_line)

    def fetch(self, origin: str, ref: str, local_ref: str) -> str:
        """Fetch a ref from the upstream repository, and return its commit. Raise an InputError if that fails."""
        fetch = ("-c", "fetch.fsckObjects=true", "fetch", "--quiet", "--no-tags", "--no-write-fetch-head")
        self._git_output(*fetch, "--end-of-options", origin, f"+{ref}:{local_ref}")
        return self._git_output("rev-parse", "--verify", local_ref).strip()

    def upstream_branches(self, origin: str) -> set[str]:
        lines = self._git_output("ls-remote", "--heads", "--end-of-options", origin).split("\n")
        return {line.partition(f"\t{BRANCH}")[2] for line in lines if line}

    def delete_ref(self, name: str) -> None:
        """Delete a ref, if it exists, without running the hook."""
        self._git_output("update-ref", "-d", name)

    def _push(self, refspec: str, on_line: LineCallback) -> bool:
        """Push to this same repository, which triggers the deploy hook. Return whether the push was accepted."""
        with subprocess.Popen(
            self._git_argv("push", "--porcelain", ".", refspec),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
        ) as push:
            assert push.stderr is not None
            for line in push.stderr:
                if match := _REMOTE_LINE.fullmatch(line.rstrip("\n")):
                    on_line(match[1])
        return push.returncode == 0

    def _require_commit(self, branch: str) -> str:
        if (commit := self.commit(branch)) is None:
            raise InputError(f"{self._repository.name} has no branch {branch}", f"git push trivet {branch}")
        return commit

    def is_ancestor(self, ancestor: str, descendant: str) -> bool:
        return self._git("merge-base", "--is-ancestor", ancestor, descendant).returncode == 0

    def _create_merge_commit(self, source: str, theirs: str, target: str, ours: str) -> str:
        """Create a merge commit without updating any branch (git-merge-tree(1))."""
        completed = self._git("merge-tree", "--write-tree", "--name-only", "--no-messages", ours, theirs)
        tree, *files = completed.stdout.splitlines() or [""]
        if completed.returncode == 1:
            raise InputError(
                f"merge conflict: {source} and {target} both changed {', '.join(filter(None, files))}",
                f"git merge {target} in {source}, and push it",
            )
        if completed.returncode != 0:
            raise InputError(f"{source} cannot be merged into {target}: {completed.stderr.strip()}")
        message = f"Merge branch '{source}' into {target}"
        return self._git_output("commit-tree", tree, "-p", ours, "-p", theirs, "-m", message).strip()

    def _git_output(self, *words: str) -> str:
        completed = self._git(*words)
        if completed.returncode != 0:
            subcommand = next(word for word in words if word.replace("-", "").isalpha() and not word.startswith("-"))
            raise InputError(f"git {subcommand} failed: {' / '.join(completed.stderr.strip().splitlines()[-3:])}")
        return completed.stdout

    def _git(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            self._git_argv(*words),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=GIT_SECONDS,
            check=False,
        )

    def _git_argv(self, *words: str) -> list[str]:
        email = self._user if "@" in self._user else f"{self._user}@{EMAIL_DOMAIN}"
        environment = git_environment({}, self._user)
        for role in ("AUTHOR", "COMMITTER"):
            environment |= {f"GIT_{role}_NAME": self._user, f"GIT_{role}_EMAIL": email}
        environment |= self._variables
        variables = [f"{name}={value}" for name, value in environment.items()]
        owner = self._repository.stat().st_uid
        become = [] if owner == os.geteuid() else ["runuser", "-u", pwd.getpwuid(owner).pw_name, "--"]
        return [*become, "env", "-i", *variables, "git", "-C", str(self._repository), *words]
