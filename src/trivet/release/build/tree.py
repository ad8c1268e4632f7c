# SPDX-License-Identifier: GPL-3.0-or-later
"""The source of a build: the files of a directory or commit, identified by their Git tree id."""

from __future__ import annotations

import hashlib
import os
import posixpath
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from trivet.errors import InputError
from trivet.release.build.checkout import locked_checkout
from trivet.release.build.tree_id import tree_id

DISABLED_GIT_SETTINGS = ("core.sparseCheckout", "index.sparse", "core.ignoreStat", "core.fsmonitor", "core.splitIndex")
"""Git settings to disable, because they make Git skip files or write next to the real index."""
PLAIN_GIT = {
    "GIT_CONFIG_COUNT": str(len(DISABLED_GIT_SETTINGS)),
    **{f"GIT_CONFIG_KEY_{number}": name for number, name in enumerate(DISABLED_GIT_SETTINGS)},
    **{f"GIT_CONFIG_VALUE_{number}": "false" for number in range(len(DISABLED_GIT_SETTINGS))},
}
CONVERSION_SETTINGS = r"^(filter\.|core\.(autocrlf|eol|symlinks|attributesfile)$)"
TREE_MODE = "040000"
PATHS_PER_COMMAND = 2000
SUBMODULE_MODE = "160000"
SYMLINK_MODE = "120000"
QUARANTINE = ("GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_QUARANTINE_PATH")
"""In a push hook, new objects are in a quarantine directory until the push is accepted (git-receive-pack(1))."""
NO_REPOSITORY = "not a git repository (or any "
"""Git's message outside any repository; unreadable and untrusted repositories produce other messages."""
TRUST_COMMAND = "git config --global --add safe.directory"
MODULES = ".gitmodules"
GIT_SECONDS = 600.0


@dataclass(frozen=True)
class Contents:
    """The files in one directory of a tree.

    Attributes:
        id: Git tree id.
        files: Paths relative to the directory.
        uncommitted: Paths that differ from the commit.
        blobs: Git mode and blob id by path.
    """

    id: str
    files: tuple[str, ...]
    uncommitted: tuple[str, ...]
    blobs: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Tree:
    """The source files of a project.

    Attributes:
        directory: Root directory. In a Git work tree, ignored files are excluded.
        commit: The source commit, if any. A work tree may have uncommitted changes.
    """

    directory: Path
    commit: str | None

    def id_of(self, root: str) -> str:
        """Return the Git tree id of a directory; see :meth:`contents`."""
        return self.contents(root).id

    def contents(self, root: str) -> Contents:
        """Return the files under ``root``, which is ``/`` or a subdirectory such as ``/shop``.

        Raises:
            InputError: The directory is missing, is empty or contains a submodule.
        """
        folder = self.folder(root)
        if not _in_work_tree(self.directory):
            _reject_empty_submodules(self.directory, folder)
            return _directory_contents(folder)
        with tempfile.TemporaryDirectory(prefix="trivet-tree-") as scratch:
            return _work_tree_contents(self.directory, folder, self.commit, Path(scratch))

    def folder(self, root: str) -> Path:
        """Return the path of an application's root directory.

        Raises:
            InputError: The tree has no such directory.
        """
        relative_path = posixpath.normpath(root.strip("/") or ".")
        path = self.directory / relative_path
        # A symlink would let a push build files from elsewhere on this machine.
        if (
            relative_path.split("/")[0] == ".."
            or not path.is_dir()
            or path.resolve() != self.directory.resolve() / relative_path
        ):
            raise InputError(f"application root {relative_path} is not a directory in {self.directory}")
        return path


@dataclass(frozen=True)
class _CommitTree(Tree):
    """A commit's checkout. Git already knows all ids, so no file is read.

    Attributes:
        trees: The id of each directory by path; that of the root is under ``.``.
    """

    blobs: Mapping[str, str] = field(repr=False)
    trees: Mapping[str, str] = field(repr=False)

    def contents(self, root: str) -> Contents:
        path = self.folder(root).relative_to(self.directory).as_posix()
        prefix = "" if path == "." else f"{path}/"
        blobs = {name.removeprefix(prefix): blob for name, blob in self.blobs.items() if name.startswith(prefix)}
        if not blobs:
            raise InputError(f"{self.folder(root)} has no files to build")
        return Contents(self.trees[path], tuple(blobs), (), blobs)


def tree_of_directory(directory: Path) -> Tree:
    """Return the tree of a directory's current files, including uncommitted changes.

    Raises:
        InputError: The directory does not exist.
    """
    if not directory.is_dir():
        raise InputError(f"{directory} is not a directory", "specify the directory that contains .magento.app.yaml")
    directory = directory.resolve()
    if not _in_work_tree(directory):
        return Tree(directory, None)
    head = _git(["rev-parse", "--verify", "--quiet", "HEAD^{commit}"], directory, {}, no_match_code=1)
    return Tree(directory, head.strip() or None)


@contextmanager
def tree_of_commit(repository: Path, ref: str, kept: Path | None = None) -> Iterator[Tree]:
    """Check out a commit, branch or tag, and yield its tree.

    Supports bare repositories and push hooks, where new objects are still in quarantine.

    Args:
        kept: A directory in which the checkout stays for the next call. By default, it is temporary.

    Raises:
        InputError: The repository or ref does not exist.
    """
    if not repository.is_dir():
        raise InputError(f"{repository} is not a Git repository")
    quarantine = {name: os.environ[name] for name in QUARANTINE if name in os.environ}
    git_directory = _git(["rev-parse", "--absolute-git-dir"], repository, quarantine).strip()
    commit = _git(["rev-parse", "--verify", "--end-of-options", f"{ref}^{{commit}}"], repository, quarantine).strip()
    blobs, trees = _list_commit(repository, commit, quarantine)
    attributes = [(name, blob) for name, blob in blobs.items() if name.endswith(".gitattributes")]
    settings = _git(["config", "--get-regexp", CONVERSION_SETTINGS], repository, quarantine, no_match_code=1)
    with locked_checkout(kept) as checkout:
        with checkout.updating(hashlib.sha256(ascii([attributes, settings]).encode()).hexdigest()):
            places = {"GIT_DIR": git_directory, "GIT_WORK_TREE": str(checkout.files)}
            environment = {**quarantine, **PLAIN_GIT, **places, "GIT_INDEX_FILE": str(checkout.index)}
            _git(["read-tree", "--reset", "-u", commit], checkout.files, environment)
        _reject_external_links(checkout.files, blobs)
        yield _CommitTree(checkout.files, commit, blobs, trees)


def _list_commit(
    repository: Path, commit: str, environment: Mapping[str, str]
) -> tuple[dict[str, str], dict[str, str]]:
    """Return the mode and id of each file, and the id of each directory. Reject submodules."""
    blobs, trees = {}, {".": _git(["rev-parse", f"{commit}^{{tree}}"], repository, environment).strip()}
    listing = _git(["ls-tree", "-r", "-t", "-z", "--full-tree", commit], repository, environment)
    for entry in filter(None, listing.split("\0")):
        description, _, name = entry.partition("\t")
        mode, _kind, object_id = description.split()
        if mode == SUBMODULE_MODE:
            raise _submodule_error(name)
        if mode == TREE_MODE:
            trees[name] = object_id
        else:
            blobs[name] = f"{mode} {object_id}"
    return blobs, trees


def _work_tree_contents(directory: Path, folder: Path, commit: str | None, scratch: Path) -> Contents:
    """List a work tree's files using a temporary index and object store, leaving the repository unchanged."""
    objects = scratch / "objects"
    objects.mkdir()
    environment = {
        "GIT_INDEX_FILE": str(scratch / "index"),
        "GIT_OBJECT_DIRECTORY": str(objects),
        "GIT_ALTERNATE_OBJECT_DIRECTORIES": str(_git_path(directory, "objects")),
        **PLAIN_GIT,
    }
    index = _git_path(directory, "index")
    if index.exists():
        # The existing index lets Git skip reading unchanged files.
        shutil.copy2(index, scratch / "index")
        _clear_skip_flags(directory, folder, environment)
    _git(["add", "--all", "--", "."], directory, environment)
    blobs = _staged_blobs(folder, environment)
    if not blobs:
        raise InputError(f"{folder} has no files to build")
    prefix = _git(["rev-parse", "--show-prefix"], folder, environment).rstrip("\n")
    object_id = _git(["write-tree", *([f"--prefix={prefix}"] if prefix else [])], folder, environment)
    changed = ""
    if commit is not None:
        changed = _git(["diff-index", "--cached", "--name-only", "-z", "--relative", commit], folder, environment)
    return Contents(object_id.strip(), tuple(blobs), tuple(filter(None, changed.split("\0"))), blobs)


def _clear_skip_flags(directory: Path, folder: Path, environment: Mapping[str, str]) -> None:
    """Clear the assume-unchanged and skip-worktree flags, so that the tree id reflects the files on disk.

    Raises:
        InputError: The checkout is sparse or has merge conflicts.
    """
    listing = _git(["ls-files", "-v", "-z"], folder, environment).split("\0")
    flagged = [(entry[0], entry[2:]) for entry in listing if entry and entry[0] != "H"]
    for flag, name in flagged:
        if flag in "Mm":
            raise InputError(f"{folder / name} has an unresolved merge conflict", f"git -C {directory} status")
        if flag in "Ss" and not os.path.lexists(folder / name):
            raise InputError(
                f"{folder / name} is not on disk, because the checkout is sparse; a build needs every file",
                f"git -C {directory} sparse-checkout disable",
            )
    for start in range(0, len(flagged), PATHS_PER_COMMAND):
        names = [name for _, name in flagged[start : start + PATHS_PER_COMMAND]]
        for option in ("--no-assume-unchanged", "--no-skip-worktree"):
            _git(["update-index", option, "--", *names], folder, environment)


def _directory_contents(folder: Path) -> Contents:
    """List all files of a directory outside Git; no ignore rules apply."""
    submodules: list[str] = []
    object_id, blobs = tree_id(folder, submodules)
    if submodules:
        raise _submodule_error(submodules[0])
    if object_id is None:
        raise InputError(f"{folder} has no files to build")
    return Contents(object_id, tuple(blobs), (), blobs)


def _staged_blobs(directory: Path, environment: Mapping[str, str]) -> dict[str, str]:
    """Return the mode and blob id of each file in the index. Reject submodules, which would be built empty."""
    listing = _git(["ls-files", "--stage", "-z"], directory, environment)
    entries = (entry.partition("\t") for entry in listing.split("\0") if entry)
    blobs = {name: staged.rpartition(" ")[0] for staged, _, name in entries}
    for name, blob in blobs.items():
        if blob.startswith(SUBMODULE_MODE):
            raise _submodule_error(name)
    return blobs


def _submodule_error(name: str) -> InputError:
    return InputError(
        f"{name} is a Git submodule, so its files are not part of the tree",
        f"commit its files: git rm --cached {name}; rm -rf {name}/.git; git add {name}",
    )


def _reject_external_links(files: Path, blobs: Mapping[str, str]) -> None:
    """Raise InputError if a symlink in the checkout points to a file elsewhere on this machine.

    Dangling symlinks, such as those into ``/app``, are harmless.
    """
    root = files.resolve()
    for name in (name for name, blob in blobs.items() if blob.startswith(SYMLINK_MODE)):
        target = os.path.realpath(files / name)
        if os.path.lexists(target) and not Path(target).is_relative_to(root):
            raise InputError(f"{name} is a link to a path outside the repository", f"git rm {name}, and commit a file")


def _in_work_tree(directory: Path) -> bool:
    """Return whether the directory is in a Git work tree and not ignored by it.

    Raises:
        InputError: Git cannot read the repository. Continuing would build ignored files, such as credentials.
    """
    result = _run_git(["rev-parse", "--is-inside-work-tree"], directory, {})
    if result.returncode != 0 and NO_REPOSITORY in os.fsdecode(result.stderr):
        if (directory / ".git").exists():
            raise InputError(
                f"{directory}/.git is not a readable Git repository, so ignored files cannot be excluded",
                f"git clone it again, or build all files: rm -r {directory}/.git",
            )
        return False
    if _checked_output(result, directory).strip() != "true":
        return False
    return not _git(["check-ignore", "--", str(directory)], directory, {}, no_match_code=1)


def _reject_empty_submodules(directory: Path, folder: Path) -> None:
    """Raise InputError if an exported repository lacks the files of a submodule."""
    if not (directory / MODULES).is_file():
        return
    arguments = ["config", "--file", MODULES, "--null", "--get-regexp", r"^submodule\..*\.path$"]
    for entry in _git(arguments, directory, {}, no_match_code=1).split("\0"):
        name = entry.partition("\n")[2]
        path = directory / name
        if name and path.is_relative_to(folder) and not (path.is_dir() and any(path.iterdir())):
            raise InputError(
                f"{name} is a submodule, but its files are missing from {directory}", f"copy them to {path}"
            )


def _git_path(directory: Path, name: str) -> Path:
    return directory / _git(["rev-parse", "--git-path", name], directory, {}).rstrip("\n")


def _git(arguments: list[str], directory: Path, environment: Mapping[str, str], *, no_match_code: int = 0) -> str:
    """Run Git and return its stdout. The exit code ``no_match_code`` gives an empty string; other failures raise."""
    result = _run_git(arguments, directory, environment)
    return "" if no_match_code and result.returncode == no_match_code else _checked_output(result, directory)


def _run_git(
    arguments: list[str], directory: Path, environment: Mapping[str, str]
) -> subprocess.CompletedProcess[bytes]:
    # Do not inherit the repository and index of a calling Git hook.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    return subprocess.run(
        ["git", *arguments],
        cwd=directory,
        env={**inherited, **environment, "LC_ALL": "C"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        timeout=GIT_SECONDS,
        check=False,
    )


def _checked_output(result: subprocess.CompletedProcess[bytes], directory: Path) -> str:
    if result.returncode == 0:
        return os.fsdecode(result.stdout)
    stderr_lines = os.fsdecode(result.stderr).strip().splitlines()
    for line in map(str.strip, stderr_lines):
        if line.startswith(TRUST_COMMAND):
            raise InputError(f"{directory} belongs to another user; Git reads it only if you mark it as safe", line)
    raise InputError(f"git {result.args[1]} failed in {directory}: {' / '.join(stderr_lines[-3:])}")
