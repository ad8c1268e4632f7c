# SPDX-License-Identifier: GPL-3.0-or-later
"""The program that ``trivet.commerce.files`` runs on the node. It uses only the standard library."""

from __future__ import annotations

import base64
import grp
import json
import os
import pwd
import re
import shlex
import shutil
import stat
import subprocess
import tempfile
import time
from collections.abc import Iterable
from typing import Any

MARKER_ROOT = "/etc/trivet"
"""Parent of the marker directories ``pending-reload`` and ``pending-restart``."""
DIFF_LIMIT = 200_000
"""Maximum file size in bytes for which a diff is shown."""


class ChangeRejected(Exception):
    """The change was rejected before any file was replaced. The arguments are the reason and the validator's output."""


def desired_content(entry: dict[str, Any]) -> bytes:
    if entry.get("content_base64") is not None:
        return base64.b64decode(entry["content_base64"])
    return (entry.get("content") or "").encode()


def current_state(path: str) -> tuple[bytes | None, os.stat_result | None]:
    """Return a file's content and status. The content is None unless it is a regular file; both if it is missing."""
    try:
        status = os.lstat(path)
    except FileNotFoundError:
        return None, None
    if not stat.S_ISREG(status.st_mode):
        return None, status
    with open(path, "rb") as stream:
        return stream.read(), status


def has_attributes(status: os.stat_result, entry: dict[str, Any], uid: int, gid: int) -> bool:
    """Return whether the owner, group and mode match the entry."""
    return (status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode)) == (uid, gid, int(entry["mode"], 8))


class Tree:
    """A set of file changes that are all staged before any is applied."""

    def __init__(self, arguments: dict[str, Any]) -> None:
        self.arguments = arguments
        self.check_mode: bool = arguments["check_mode"]
        self.changed_files: list[str] = []
        self.diffs: list[dict[str, str]] = []
        self.staged: list[tuple[str, str]] = []
        self.links_to_create: list[dict[str, str]] = []
        self.to_remove: list[str] = []

    def user_id(self, name: str) -> int:
        """Return a user's UID. In check mode, a user that does not exist yet counts as root."""
        try:
            return int(name) if name.isdigit() else pwd.getpwnam(name).pw_uid
        except KeyError:
            if self.check_mode:
                return 0
            raise ChangeRejected(f"user {name!r} does not exist on this node") from None

    def group_id(self, name: str) -> int:
        """Return a group's GID. In check mode, a group that does not exist yet counts as root."""
        try:
            return int(name) if name.isdigit() else grp.getgrnam(name).gr_gid
        except KeyError:
            if self.check_mode:
                return 0
            raise ChangeRejected(f"group {name!r} does not exist on this node") from None

    def create_directories(self) -> None:
        """Create the directories, or correct their owner and mode."""
        for entry in self.arguments["directories"]:
            path = entry["path"]
            uid, gid = self.user_id(entry["owner"]), self.group_id(entry["group"])
            if os.path.isdir(path) and has_attributes(os.stat(path), entry, uid, gid):
                continue
            self.changed_files.append(path)
            if self.check_mode:
                continue
            os.makedirs(path, exist_ok=True)
            os.chown(path, uid, gid)
            os.chmod(path, int(entry["mode"], 8))

    def stage_files(self) -> None:
        for entry in self.arguments["files"]:
            self.stage_file(entry)

    def stage_file(self, entry: dict[str, Any]) -> None:
        """Stage and validate a file if it differs from its destination."""
        destination = entry["dest"]
        content, status = current_state(destination)
        # Replace an empty file even without force: a full disk can truncate a file that its daemon is rewriting.
        if status is not None and not entry["force"] and (content != b"" or not desired_content(entry)):
            return
        if status is not None and not stat.S_ISREG(status.st_mode) and not stat.S_ISLNK(status.st_mode):
            raise ChangeRejected(f"{destination} exists and is not a file")
        desired = desired_content(entry)
        uid, gid = self.user_id(entry["owner"]), self.group_id(entry["group"])
        if content == desired and status is not None and has_attributes(status, entry, uid, gid):
            return
        self.changed_files.append(destination)
        if content != desired:
            self.record_diff(destination, content, desired)
        self.stage_content(entry, destination, desired, uid, gid)

    def stage_content(self, entry: dict[str, Any], destination: str, desired: bytes, uid: int, gid: int) -> None:
        """Write a temporary file with the final content and attributes next to the destination, and validate it."""
        parent = os.path.dirname(destination)
        if not os.path.isdir(parent):
            if self.check_mode:
                return
            raise ChangeRejected(f"the directory of {destination} does not exist")
        # The suffix is kept, since daemons choose how to read a file by it.
        handle, staged = tempfile.mkstemp(prefix=".trivet-", suffix=os.path.splitext(destination)[1], dir=parent)
        self.staged.append((staged, destination))
        with os.fdopen(handle, "wb") as stream:
            stream.write(desired)
        os.chown(staged, uid, gid)
        os.chmod(staged, int(entry["mode"], 8))
        if entry.get("validate"):
            self.validate(entry["validate"], staged, destination)

    def validate(self, command: str, staged: str, destination: str) -> None:
        """Run the validation command on a staged file. In check mode, skip a command that is not installed yet."""
        argv = [word.replace("%s", staged) for word in shlex.split(command)]
        program = shutil.which(argv[0])
        if program is None and self.check_mode:
            return
        failed = f"{destination} was not written, nothing was changed: validation with {command!r} failed"
        if program is None:
            raise ChangeRejected(failed, f"{argv[0]} is not installed")
        process = subprocess.run(
            [program, *argv[1:]],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            check=False,
        )
        if process.returncode != 0:
            raise ChangeRejected(failed, process.stdout.strip())

    def record_diff(self, destination: str, before: bytes | None, after: bytes) -> None:
        """Record a file's diff for Ansible's diff mode."""
        if not self.arguments["diff"] or len(after) > DIFF_LIMIT:
            return
        self.diffs.append(
            {
                "before_header": destination,
                "after_header": destination,
                "before": (before or b"").decode("utf-8", "replace"),
                "after": after.decode("utf-8", "replace"),
            }
        )

    def apply(self) -> None:
        """Move the staged files to their destinations."""
        if self.check_mode:
            self.discard()
            return
        for staged, destination in self.staged:
            # Otherwise a power failure in the next half minute would leave the file empty.
            sync_path(staged)
            os.replace(staged, destination)
        for directory in {os.path.dirname(destination) for _staged, destination in self.staged}:
            sync_path(directory)
        self.staged = []

    def write_markers(self) -> None:
        """Write the pending reload and restart markers.

        This runs before the first change, so every change has its marker. An interruption between the two only causes
        an unnecessary reload.
        """
        changes = [
            *(destination for _staged, destination in self.staged),
            *(entry["path"] for entry in self.links_to_create),
            *self.to_remove,
        ]
        for entry in [] if self.check_mode else self.arguments["pending"]:
            changed = [path for path in changes if re.search(entry["path"], path)]
            for kind in ("reload", "restart"):
                if changed and entry[kind]:
                    write_mark(os.path.join(MARKER_ROOT, f"pending-{kind}"), entry[kind], changed)

    def reject_directory_conflicts(self) -> None:
        """Fail before the first change if a link or a removal targets a directory."""
        for path in [entry["path"] for entry in self.arguments["links"]]:
            if os.path.isdir(path) and not os.path.islink(path):
                raise ChangeRejected(f"{path} is a directory and cannot be replaced with a link")
        for path in self.arguments["absent"]:
            if os.path.isdir(path) and not os.path.islink(path):
                raise ChangeRejected(f"{path} is a directory; only files and links can be removed")

    def plan(self) -> None:
        """Find the links to create or correct, and the paths to remove."""
        for entry in self.arguments["links"]:
            path, target = entry["path"], entry["target"]
            if not (os.path.islink(path) and os.readlink(path) == target):
                self.links_to_create.append(entry)
        self.to_remove = [path for path in self.arguments["absent"] if os.path.lexists(path)]
        self.changed_files += [*(entry["path"] for entry in self.links_to_create), *self.to_remove]

    def create_links(self) -> None:
        for entry in [] if self.check_mode else self.links_to_create:
            path, target = entry["path"], entry["target"]
            temporary = f"{path}.trivet-link"
            if os.path.lexists(temporary):
                os.unlink(temporary)
            os.symlink(target, temporary)
            os.replace(temporary, path)

    def remove_absent(self) -> None:
        for path in [] if self.check_mode else self.to_remove:
            os.unlink(path)

    def discard(self) -> None:
        """Remove the staged files."""
        for staged, _destination in self.staged:
            if os.path.exists(staged):
                os.unlink(staged)
        self.staged = []


def write_mark(parent: str, name: str, changed: Iterable[str]) -> None:
    """Durably record a pending reload or restart, keeping the time and files of an existing marker."""
    os.makedirs(parent, exist_ok=True)
    path = os.path.join(parent, name)
    before = read_mark(path)
    files = sorted({*before.get("files", []), *changed})
    since = before.get("since") or round(time.time(), 3)
    marker = {"service": name, "since": since, "reason": f"changed: {', '.join(files)}", "files": files}
    # Readers ignore names that start with a dot.
    handle, staged = tempfile.mkstemp(prefix=f".{name}.", dir=parent)
    with os.fdopen(handle, "w", encoding="utf-8") as stream:
        stream.write(json.dumps({**marker, "written": time.time()}))
        stream.flush()
        os.fsync(stream.fileno())
    os.chmod(staged, 0o644)
    os.replace(staged, path)
    sync_path(parent)


def sync_path(path: str) -> None:
    handle = os.open(path, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


def read_mark(path: str) -> dict[str, Any]:
    """Return a marker's content, or an empty dict if it is missing or malformed."""
    try:
        with open(path, encoding="utf-8") as stream:
            marker = json.load(stream)
    except (OSError, ValueError):
        return {}
    return marker if isinstance(marker, dict) else {}


def main(arguments: dict[str, Any]) -> None:
    """Apply the changes and print the action's result as one line of JSON.

    Args:
        arguments: The options of ``trivet.commerce.files`` with defaults applied and templates rendered, plus
            ``check_mode`` and ``diff``.
    """
    tree = Tree(arguments)
    try:
        tree.reject_directory_conflicts()
        tree.create_directories()
        tree.stage_files()
        tree.plan()
        tree.write_markers()
        tree.apply()
        tree.create_links()
        tree.remove_absent()
        result = {"changed": bool(tree.changed_files), "changed_files": tree.changed_files, "diff": tree.diffs}
    except ChangeRejected as rejection:
        message, *detail = rejection.args
        result = {"failed": True, "msg": message, "detail": "".join(detail)}
    except OSError as error:
        result = {"failed": True, "msg": str(error), "detail": ""}
    finally:
        tree.discard()
    print(json.dumps(result))
