# SPDX-License-Identifier: GPL-3.0-or-later
"""Sanitized data for developers: the grid machine stores one database per environment, and streams its media."""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import IO, Any

from trivet.changes.backup.backups import get_backup, require_backups
from trivet.changes.sync.export import write_database, write_mount
from trivet.changes.sync.run import MEMORY_MIB, restore_backup
from trivet.containers.locks import try_lock
from trivet.errors import GridError, InputError, TrivetError
from trivet.machines.ansible import load_environment
from trivet.machines.app_access.application import connect_to_application
from trivet.machines.remote import Nodes
from trivet.machines.scratch import scratch_database, scratch_image
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.operations.dump import open_target
from trivet.operations.integration import SEPARATOR, Log, acting_person
from trivet.push import activity
from trivet.push.merge import Branches
from trivet.push.refs import Push
from trivet.push.repository import GIT_SECONDS, open_objects
from trivet.push.settings import ACTIVITIES, EXPORTS, FILE, Project, read_settings
from trivet.release.project import cleaning
from trivet.release.project.findings import Report
from trivet.release.project.reader import read
from trivet.signals import interrupt_on_termination

RELATIONSHIP = "database"
SUFFIX = ".sql.gz"
MAX_MEDIA_EXPORTS = 3
"""At once, for each environment. They read the files of the live shop."""


class NotExported(InputError):
    """The environment has no branch with sanitization rules, so it offers no exports."""


@dataclass(frozen=True)
class LocalExports:
    """The exports of one environment, on its grid machine.

    The database is stored as BACKUP.RULES.sql.gz, where RULES is a hash of the rules that sanitized it.
    """

    project: Project
    branch: str
    log: Log

    @classmethod
    def of(cls, name: str, log: Log) -> LocalExports:
        """Resolve ENV or PROJECT:BRANCH. Raise NotExported unless a branch deploys to that cluster."""
        for project in read_settings().projects.values() if FILE.is_file() else ():
            for branch, label in project.branches.items():
                if name in (label, f"{project.name}{SEPARATOR}{branch}"):
                    return cls(project, branch, log)
        raise NotExported(
            f"{name} is not a cluster that a branch in trivet_projects deploys to",
            "for a branch environment, use `db dump`",
        )

    @property
    def label(self) -> str:
        return self.project.branches[self.branch]

    @property
    def _directory(self) -> Path:
        return EXPORTS / self.label

    @cached_property
    def _rules_file(self) -> bytes:
        """The rules in the branch's commit, which is the one that is deployed."""
        if commit := Branches(self.project.repository, acting_person()).commit(self.branch):
            with open_objects(self.project.repository, "") as objects:
                argv = ["git", "-C", str(objects), "cat-file", "blob", f"{commit}:{cleaning.FILE}"]
                if content := subprocess.run(argv, capture_output=True, timeout=GIT_SECONDS, check=False).stdout:
                    return content
        raise NotExported(
            f"the branch {self.branch} has no {cleaning.FILE}, and nothing is exported without rules",
            "create it (for Magento `like: magento` is enough), and push it",
        )

    def _rules(self) -> cleaning.Rules:
        report = Report()
        rules = cleaning.read_cleaning(read(self._rules_file, cleaning.FILE, report), report)
        if report.errors or rules is None:
            problems = "\n".join(finding.text for finding in sorted(report.errors))
            raise InputError(problems or f"{cleaning.FILE} has no rules", "trivet project check")
        return rules

    @property
    def _suffix(self) -> str:
        return f".{hashlib.sha256(self._rules_file).hexdigest()[:16]}{SUFFIX}"

    def database_file(self) -> Path:
        """Return the stored database, as gzipped SQL. Raise InputError if the current rules have produced none."""
        if files := sorted(self._directory.glob(f"*{self._suffix}")):
            return files[-1]
        raise InputError(
            f"no backup of {self.label} has been sanitized with the current {cleaning.FILE}",
            f"ssh git@GRID export refresh {self.branch}",
        )

    def database(self, target: IO[bytes]) -> None:
        with self._recorded("export db") as log, (file := self.database_file()).open("rb") as source:
            log(f"sending the sanitized database of backup {file.name.removesuffix(self._suffix)}")
            shutil.copyfileobj(source, target)
            target.flush()

    def media(self, target: IO[bytes], mount: str) -> None:
        with self._recorded("export media") as log, self._slot("media", MAX_MEDIA_EXPORTS):
            rules = self._rules()
            count = write_mount(connect_to_application(load_environment(self.label)), mount, rules, target)
            target.flush()
            log(f"sent {count} files")

    def refresh(self) -> dict[str, Any]:
        """Sanitize the newest backup, unless that is already done. A failure leaves the stored database unchanged."""
        suffix = self._suffix
        with interrupt_on_termination(), self._recorded("export refresh") as log, self._slot("refresh", 1):
            rules, environment = self._rules(), load_environment(self.label)
            require_backups(environment)
            with Nodes(environment) as nodes:
                backup = get_backup(nodes, "")
            file = self._directory / f"{backup.id}{suffix}"
            if changed := not file.exists():
                client = connect_to_application(environment)
                client.client(RELATIONSHIP, terminal=False)
                name = str(client.relationships[RELATIONSHIP]["path"])
                image = scratch_image(environment.terms[DEBIAN_RELEASE], environment.database_source)
                with scratch_database(log, memory_mib=MEMORY_MIB, label="export", image=image) as server:
                    triggers = restore_backup(server, environment, backup, name, log)
                    with open_target(file, compress=True) as target:
                        write_database(server, triggers, rules, target, log)
            for other in set(self._directory.iterdir()) - {file}:
                other.unlink()
            return {"backup": backup.id, "bytes": file.stat().st_size, "changed": changed}

    @contextmanager
    def _slot(self, kind: str, limit: int) -> Iterator[None]:
        """Hold one of ``limit`` locks, or raise InputError if all are taken."""
        self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        locks = (try_lock(EXPORTS / f".{self.label}.{kind}.{number}") for number in range(limit))
        if (descriptor := next((lock for lock in locks if lock is not None), None)) is None:
            raise InputError(
                f"`export {kind}` is already running for {self.label}, and the limit is {limit}",
                f"ssh git@GRID activity list {self.branch}",
            )
        try:
            yield
        finally:
            os.close(descriptor)

    @contextmanager
    def _recorded(self, kind: str) -> Iterator[Log]:
        push = Push(self.branch, self.label, "", "")
        record = activity.Activity.begin(
            ACTIVITIES, self.log, kind=kind, project=self.project.name, push=push, by=acting_person()
        )
        try:
            yield record.line
        except GridError:
            # MariaDB's errors may quote rows, and viewers can read activities.
            record.end(activity.FAILED, f"the scratch database failed: run `export refresh {self.branch}` for details")
            raise
        except BaseException as error:
            record.end(activity.FAILED, error.message if isinstance(error, TrivetError) else type(error).__name__)
            raise
        record.end(activity.DONE, f"{kind} of {self.branch}: done")


def refresh(name: str, log: Log, *, due: bool) -> dict[str, Any]:
    """Run :meth:`LocalExports.refresh`. With ``due``, skip an environment that has no stored export or offers none.

    The stored export of an environment that no longer offers exports is deleted.
    """
    label = name
    try:
        exports = LocalExports.of(name, log)
        label = exports.label
        if not due or _stored_files(label):
            return exports.refresh()
        log(f"{label} has no stored export: run `trivet export refresh {label}` once to start the nightly refreshes")
    except NotExported as error:
        for file in _stored_files(label):
            file.unlink(missing_ok=True)
        if not due:
            raise
        log(error.message)
    return {"backup": None, "bytes": 0, "changed": False}


def _stored_files(label: str) -> list[Path]:
    """Return the stored databases, whichever rules produced them. ``label`` may be any text."""
    return [file for file in EXPORTS.glob(f"*/*{SUFFIX}") if file.parent.name == label]


@contextmanager
def download_target(target: Path | IO[bytes]) -> Iterator[IO[bytes]]:
    """Like ``open_target``, for data that is compressed already."""
    if not isinstance(target, Path):
        yield target
        return
    if target.exists():
        raise InputError(f"{target} already exists", "choose another file with --file")
    # ``open_target`` would compress a file named *.gz.
    staged = target.with_name(f"{target.name}.download")
    with open_target(staged, compress=False) as stream:
        yield stream
    staged.rename(target)
