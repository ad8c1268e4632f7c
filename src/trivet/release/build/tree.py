# SPDX-License-Identifier: GPL-3.0-or-later
"""What is built: the files of a folder or of a commit, and the Git tree id that names them."""

from __future__ import annotations

import os
import posixpath
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from trivet.errors import InputError
from trivet.release.build.tree_id import tree_id

SHORTCUTS = ("core.sparseCheckout", "index.sparse", "core.ignoreStat", "core.fsmonitor", "core.splitIndex")
"""Settings with which Git does not look at every file, or writes next to the real index."""
NAMES_AT_ONCE = 2000
SUBMODULE = "160000"
LINK = "120000"
QUARANTINE = ("GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_QUARANTINE_PATH")
"""In a hook of a push the new objects are in a folder of their own until the push is taken (git-receive-pack(1))."""
NO_REPOSITORY = "not a git repository (or any "
"""What Git says of a folder without one above it; of one that it cannot or must not read it says something else."""
TRUST = "git config --global --add safe.directory"
MODULES = ".gitmodules"
GIT_SECONDS = 600.0


@dataclass(frozen=True)
class Contents:
    """The files of a folder of a tree.

    Attributes:
        id: Git's id of them.
        files: Their names within the folder.
        uncommitted: Those that differ from the commit, so that the commit does not tell what was built.
        blobs: Mode and id of each, as Git writes them.
    """

    id: str
    files: tuple[str, ...]
    uncommitted: tuple[str, ...]
    blobs: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Tree:
    """Files of a project.

    Attributes:
        directory: Folder with them. In a work tree of Git, what Git ignores is none of them.
        commit: That they come from; None when they come from none. In a work tree they may differ from it.
    """

    directory: Path
    commit: str | None

    def id_of(self, root: str) -> str:
        """Git's id of the files of a folder.

        Args:
            root: ``/``, or ``/shop`` for a folder.

        Raises:
            InputError: There is no such folder, nothing in it, or a submodule in it.
        """
        return self.contents(root).id

    def contents(self, root: str) -> Contents:
        """The files of a folder.

        Args:
            root: ``/``, or ``/shop`` for a folder.

        Raises:
            InputError: There is no such folder, nothing in it, or a submodule in it.
        """
        folder = self.folder(root)
        if not _in_work_tree(self.directory):
            _refuse_empty_submodules(self.directory, folder)
            return _of_plain_folder(folder)
        with tempfile.TemporaryDirectory(prefix="trivet-tree-") as scratch:
            return _of_work_tree(self.directory, folder, self.commit, Path(scratch))

    def folder(self, root: str) -> Path:
        """The folder of an application.

        Raises:
            InputError: There is no such folder in the tree.
        """
        inner = posixpath.normpath(root.strip("/") or ".")
        path = self.directory / inner
        # Through a link a push could have files of this machine built.
        if inner.split("/")[0] == ".." or not path.is_dir() or path.resolve() != self.directory.resolve() / inner:
            raise InputError(f"{self.directory} has no folder {inner}, which is the root of the application")
        return path


def tree_of_directory(directory: Path) -> Tree:
    """The files of a folder as they are, committed or not.

    Raises:
        InputError: There is no such folder.
    """
    if not directory.is_dir():
        raise InputError(f"{directory} is no folder", "name the folder that has .magento.app.yaml")
    directory = directory.resolve()
    if not _in_work_tree(directory):
        return Tree(directory, None)
    head = _git(["rev-parse", "--verify", "--quiet", "HEAD^{commit}"], directory, {}, silent=1)
    return Tree(directory, head.strip() or None)


@contextmanager
def tree_of_commit(repository: Path, ref: str) -> Iterator[Tree]:
    """The files of a commit, in a folder that is removed afterwards.

    Works in a hook of a push, too, while the new objects are in quarantine.

    Args:
        repository: A bare repository or a checkout.
        ref: A commit, branch or tag.

    Raises:
        InputError: There is no such repository or commit.
    """
    if not repository.is_dir():
        raise InputError(f"{repository} is no Git repository")
    given = {name: os.environ[name] for name in QUARANTINE if name in os.environ}
    git = _git(["rev-parse", "--absolute-git-dir"], repository, given).strip()
    commit = _git(["rev-parse", "--verify", "--end-of-options", f"{ref}^{{commit}}"], repository, given).strip()
    with tempfile.TemporaryDirectory(prefix="trivet-commit-") as scratch:
        files = Path(scratch) / "tree"
        files.mkdir()
        index = {**given, "GIT_INDEX_FILE": f"{scratch}/index"}
        _git(["read-tree", commit], repository, index)
        listed = _git(["ls-files", "--stage", "-z"], repository, index)
        _refuse_submodules(listed)
        _git([f"--git-dir={git}", f"--work-tree={files}", "checkout-index", "--all", "--quiet"], files, index)
        _refuse_links_out(files, listed)
        yield Tree(files, commit)


def _of_work_tree(directory: Path, folder: Path, commit: str | None, scratch: Path) -> Contents:
    """Index and objects are thrown away: the repository stays as it was."""
    objects = scratch / "objects"
    objects.mkdir()
    real = _path(directory, "objects")
    environment = {
        "GIT_INDEX_FILE": str(scratch / "index"),
        "GIT_OBJECT_DIRECTORY": str(objects),
        "GIT_ALTERNATE_OBJECT_DIRECTORIES": str(real),
        "GIT_CONFIG_COUNT": str(len(SHORTCUTS)),
        **{f"GIT_CONFIG_KEY_{number}": name for number, name in enumerate(SHORTCUTS)},
        **{f"GIT_CONFIG_VALUE_{number}": "false" for number in range(len(SHORTCUTS))},
    }
    index = _path(directory, "index")
    if index.exists():
        # It knows which files did not change, so that Git need not read them.
        shutil.copy2(index, scratch / "index")
        _reveal_files(directory, folder, environment)
    _git(["add", "--all", "--", "."], directory, environment)
    contents = _contents(folder, environment)
    if commit is None:
        return contents
    changed = _git(["diff-index", "--cached", "--name-only", "-z", "--relative", commit], folder, environment)
    return replace(contents, uncommitted=tuple(name for name in changed.split("\0") if name))


def _reveal_files(directory: Path, folder: Path, environment: Mapping[str, str]) -> None:
    """Clear the marks that hide a file's changes from Git, so that the id is that of the files on disk.

    Raises:
        InputError: The checkout is sparse, or has conflicts.
    """
    listed = _git(["ls-files", "-v", "-z"], folder, environment).split("\0")
    marked = [(entry[0], entry[2:]) for entry in listed if entry and entry[0] != "H"]
    for mark, name in marked:
        if mark in "Mm":
            raise InputError(f"{folder / name} has an unresolved merge conflict", f"git -C {directory} status")
        if mark in "Ss" and not os.path.lexists(folder / name):
            raise InputError(
                f"{folder / name} is not on disk, because the checkout is sparse; a build needs every file",
                f"git -C {directory} sparse-checkout disable",
            )
    for start in range(0, len(marked), NAMES_AT_ONCE):
        names = [name for _, name in marked[start : start + NAMES_AT_ONCE]]
        for option in ("--no-assume-unchanged", "--no-skip-worktree"):
            _git(["update-index", option, "--", *names], folder, environment)


def _of_plain_folder(folder: Path) -> Contents:
    """Everything in it counts: what is to be ignored was never put there."""
    submodules: list[str] = []
    made, names = tree_id(folder, submodules)
    if submodules:
        raise _submodule(submodules[0])
    if made is None:
        raise InputError(f"{folder} has no files to build")
    return Contents(made, tuple(names), (), names)


def _contents(folder: Path, environment: Mapping[str, str]) -> Contents:
    listed = _git(["ls-files", "--stage", "-z"], folder, environment)
    _refuse_submodules(listed)
    entries = (entry.partition("\t") for entry in listed.split("\0") if entry)
    names = {name: staged.rpartition(" ")[0] for staged, _, name in entries}
    if not names:
        raise InputError(f"{folder} has no files to build")
    prefix = _git(["rev-parse", "--show-prefix"], folder, environment).rstrip("\n")
    written = _git(["write-tree", *([f"--prefix={prefix}"] if prefix else [])], folder, environment)
    return Contents(written.strip(), tuple(names), (), names)


def _refuse_submodules(listed: str) -> None:
    """Of an empty folder in the place of code nothing that works can be built.

    Raises:
        InputError: One of the entries of ``git ls-files --stage -z`` is a submodule.
    """
    for entry in listed.split("\0"):
        if entry.startswith(SUBMODULE):
            raise _submodule(entry.partition("\t")[2])


def _submodule(name: str) -> InputError:
    return InputError(
        f"{name} is a Git repository of its own (a submodule), whose files are not part of the tree",
        f"commit its files: git rm --cached {name}; rm -rf {name}/.git; git add {name}",
    )


def _refuse_links_out(files: Path, listed: str) -> None:
    """What Trivet reads of a commit must be the commit's: a link could hand over a file of this machine.

    A link to what is not here, such as one into ``/app``, harms nobody.

    Raises:
        InputError: One of the entries of ``git ls-files --stage -z`` is such a link.
    """
    root = files.resolve()
    for entry in listed.split("\0"):
        if not entry.startswith(LINK):
            continue
        name = entry.partition("\t")[2]
        target = os.path.realpath(files / name)
        if os.path.lexists(target) and not Path(target).is_relative_to(root):
            raise InputError(f"{name} is a link that leads out of the repository", f"git rm {name}, and commit a file")


def _in_work_tree(directory: Path) -> bool:
    """Whether Git knows the folder; one that it ignores is as good as outside.

    Raises:
        InputError: Git does not say: what it ignores would be built, too, such as credentials.
    """
    asked = _tried(["rev-parse", "--is-inside-work-tree"], directory, {})
    if asked.returncode != 0 and NO_REPOSITORY in os.fsdecode(asked.stderr):
        if (directory / ".git").exists():
            raise InputError(
                f"{directory}/.git is no repository that Git can read, so that nothing tells which files it ignores",
                f"git clone it anew, or have all files built: rm -r {directory}/.git",
            )
        return False
    if _answer(asked, directory).strip() != "true":
        return False
    return not _git(["check-ignore", "--", str(directory)], directory, {}, silent=1)


def _refuse_empty_submodules(directory: Path, folder: Path) -> None:
    """Refuse an export of a repository that lacks the files of its submodules.

    Raises:
        InputError: Naming the first.
    """
    if not (directory / MODULES).is_file():
        return
    asked = ["config", "--file", MODULES, "--null", "--get-regexp", r"^submodule\..*\.path$"]
    for entry in _git(asked, directory, {}, silent=1).split("\0"):
        name = entry.partition("\n")[2]
        path = directory / name
        if name and path.is_relative_to(folder) and not (path.is_dir() and any(path.iterdir())):
            raise InputError(f"{name} is a submodule, and {directory} lacks its files", f"copy them to {path}")


def _path(directory: Path, name: str) -> Path:
    return directory / _git(["rev-parse", "--git-path", name], directory, {}).rstrip("\n")


def _git(arguments: list[str], directory: Path, environment: Mapping[str, str], *, silent: int = 0) -> str:
    """What Git answers.

    Args:
        silent: Exit code by which it says that there is nothing to tell.

    Raises:
        InputError: It failed.
    """
    asked = _tried(arguments, directory, environment)
    return "" if silent and asked.returncode == silent else _answer(asked, directory)


def _tried(arguments: list[str], directory: Path, environment: Mapping[str, str]) -> subprocess.CompletedProcess[bytes]:
    # A hook's own repository and index must not become those of the question.
    kept = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    return subprocess.run(
        ["git", *arguments],
        cwd=directory,
        env={**kept, **environment, "LC_ALL": "C"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        timeout=GIT_SECONDS,
        check=False,
    )


def _answer(asked: subprocess.CompletedProcess[bytes], directory: Path) -> str:
    if asked.returncode == 0:
        return os.fsdecode(asked.stdout)
    said = os.fsdecode(asked.stderr).strip().splitlines()
    trusted = next((line.strip() for line in said if line.strip().startswith(TRUST)), None)
    if trusted is not None:
        raise InputError(f"{directory} belongs to another user, and Git reads it only when you trust it", trusted)
    raise InputError(f"git {asked.args[1]} failed in {directory}: {' / '.join(said[-3:])}")
