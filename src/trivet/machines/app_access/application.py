# SPDX-License-Identifier: GPL-3.0-or-later
"""The application that serves, as one node has it: its shell, databases and mounts."""

from __future__ import annotations

import fnmatch
import inspect
import posixpath
import subprocess
import tarfile
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access import unpack
from trivet.machines.app_access.streams import ErrorOutput, Sink, copy, fed, output_of, unpacked
from trivet.machines.remote import NodeCommand, Nodes, node_command
from trivet.model import Environment, Node
from trivet.node.services.application.shell import NO_RELEASE
from trivet.release.project.findings import near
from trivet.text import lines_of

AGENT = "trivet-agent"
HOME = "/app"
SHELL = "bash"

Tell = Callable[[str, str], None]
"""Takes a line: the node that it comes from, and its words."""


@dataclass(frozen=True, slots=True)
class DumpChoice:
    """What of a database a dump has.

    Attributes:
        tables: these alone; patterns as of a shell, such as ``sales_*``. None for all.
        excluded: not these; patterns, too.
        schema_only: the tables without their rows.
        options: further ones of ``mariadb-dump``.
    """

    tables: tuple[str, ...] = ()
    excluded: tuple[str, ...] = ()
    schema_only: bool = False
    options: tuple[str, ...] = ()

    def words(self, inside: ApplicationClient, relationship: str) -> tuple[list[str], list[str]]:
        """Options of ``mariadb-dump``, and the tables that it is limited to.

        Raises:
            InputError: a pattern fits no table.
        """
        options = [*self.options, *(["--no-data"] if self.schema_only else [])]
        if not (self.tables or self.excluded):
            return options, []
        known, database = inside.tables(relationship), str(inside.relationships[relationship]["path"])
        excluded = _fitting(self.excluded, known, database)
        if self.tables:
            left = [name for name in _fitting(self.tables, known, database) if name not in excluded]
            if not left:
                raise InputError("no table is left to dump: --exclude-table has all that --table names")
            return options, left
        return [*options, *(f"--ignore-table={database}.{name}" for name in excluded)], []


def _fitting(patterns: Sequence[str], known: Sequence[str], database: str) -> list[str]:
    found: dict[str, None] = {}
    for pattern in patterns:
        fitting = fnmatch.filter(known, pattern)
        if not fitting:
            raise InputError(f"the database {database} has no table {pattern}{near(pattern, known)}")
        found |= dict.fromkeys(fitting)
    return list(found)


@dataclass(frozen=True, slots=True)
class ApplicationClient:
    """The application that serves, as one node has it.

    Attributes:
        node: the node that is asked.
        application: its name, where it is not the one that answers by default.
        mounts: by their path below the application's root, whether all nodes share them.
        relationships: endpoints by the relationship's name, without passwords.
    """

    environment: Environment
    node: Node
    instance: str
    mounts: dict[str, bool]
    relationships: dict[str, dict[str, Any]]
    application: str = ""

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return {
            "node": self.node.name,
            "instance": self.instance,
            "mounts": [{"path": path, "shared": shared} for path, shared in self.mounts.items()],
            "relationships": self.relationships,
        }

    def shell(self, words: Sequence[str], *, terminal: bool) -> NodeCommand:
        """The command of this machine that becomes a shell of the application, or a command in it."""
        return node_command(self.node, [*_agent(self.application), "shell", "--", *words], terminal=terminal)

    def client(self, relationship: str, words: Sequence[str] = (), *, terminal: bool) -> NodeCommand:
        """The command of this machine that becomes a client of a database.

        Raises:
            InputError: the application has no such database.
        """
        return self._database("sql", relationship, words, terminal=terminal)

    def ask(self, relationship: str, question: str) -> str:
        """Rows that a statement gives which reads a database: a line each, with tabs between the values.

        Raises:
            InputError: the application has no such database.
            RemoteError: it does not answer, or refuses.
        """
        words = ["--batch", "--skip-column-names", f"--execute={question}"]
        command = self._database("sql", self._reader(relationship), words, terminal=False)
        with output_of(command, f"the database {relationship} of {self.node.name}") as stream:
            return stream.read().decode()

    def tables(self, relationship: str) -> tuple[str, ...]:
        """Names of the tables and views of a database."""
        return tuple(self.ask(relationship, "SHOW TABLES").split())

    def dump(
        self, relationship: str, target: Sink, tell: Callable[[int], None], choice: DumpChoice | None = None
    ) -> None:
        """Write a database as SQL, from one snapshot and off the node that takes the writes.

        Args:
            tell: takes how many bytes came so far.
            choice: what of it; by default all.

        Raises:
            InputError: the application has no such database, or the database no such table.
            RemoteError: it did not come whole.
        """
        choice = choice or DumpChoice()
        words, only = choice.words(self, relationship)
        command = self._database("dump", self._reader(relationship), words, terminal=False, only=only)
        with output_of(command, f"the dump of {relationship} on {self.node.name}") as stream:
            copy(stream, target, tell)

    def load(self, relationship: str, lines: Iterable[bytes], *, schema: str = "", user: str = "") -> None:
        """Run SQL such as that of a dump, with the application's own account.

        Args:
            lines: the SQL, in pieces of any size.
            schema: another database of the same server.
            user: another account with the same password.

        Raises:
            InputError: the application has no such database.
            RemoteError: it was refused; what came before the refused statement is done.
        """
        command = self._database(
            "load", relationship, [f"--user={user}"] if user else [], terminal=False, schema=schema
        )
        fed(command, lines, f"the database {relationship} of {self.node.name}")

    def _reader(self, relationship: str) -> str:
        """The twin of a relationship that only reads, where there is one."""
        twin = f"{relationship}-slave"
        return twin if twin in self.relationships else relationship

    def run(self, command: str, say: Callable[[str], None]) -> None:
        """Run a command of the application's shell to its end.

        Args:
            say: takes each line that it says.

        Raises:
            RemoteError: its exit code is not 0.
        """
        words = self.shell([SHELL, "-c", f"{command} 2>&1"], terminal=False)
        with output_of(words, f"`{command}` on {self.node.name}") as stream:
            for line in lines_of(stream):
                say(line)

    def read(self, words: Sequence[str]) -> bytes:
        """What a command of the application writes.

        Raises:
            RemoteError: its exit code is not 0.
        """
        with output_of(self.shell(words, terminal=False), f"`{' '.join(words)}` on {self.node.name}") as stream:
            return stream.read()

    def feed(self, words: Sequence[str], content: bytes, what: str) -> None:
        """Run a command of the application with an input, which may be a secret.

        Raises:
            RemoteError: its exit code is not 0; the message begins with ``what``.
        """
        fed(self.shell(words, terminal=False), [content], what)

    def copy_mount(
        self, path: str, to: ApplicationClient, exclude: Sequence[str], wanted: Callable[[str], bool]
    ) -> int:
        """Copy the files of a mount into that of another environment; what is there of the same name is replaced.

        Args:
            exclude: patterns of names that stay, as ``tar`` has them.
            wanted: whether a file of a name is copied.

        Returns:
            How many files were copied.

        Raises:
            InputError: one of both has no such mount.
            RemoteError: they did not come whole.
        """
        source, target = self.need_mount(path), to.need_mount(path)
        patterns = [f"--exclude={pattern}" for pattern in exclude]
        packing = self.shell(
            ["tar", "--create", *patterns, "--warning=no-file-changed", "--directory", source, "."], terminal=False
        )
        unpacking = to.shell(_unpacking(target), terminal=False)
        number = 0
        with ErrorOutput() as said, output_of(packing, f"{source} of {self.node.name}", ended_well=(0, 1)) as stream:
            with unpacking.running(stdin=subprocess.PIPE, stderr=said.stream) as process:
                assert process.stdin is not None
                with (
                    suppress(BrokenPipeError),
                    tarfile.open(fileobj=stream, mode="r|") as given,
                    tarfile.open(fileobj=process.stdin, mode="w|", format=tarfile.PAX_FORMAT) as taken,
                ):
                    for member in given:
                        if (member.isfile() or member.isdir()) and wanted(member.name):
                            taken.addfile(member, given.extractfile(member) if member.isfile() else None)
                            number += member.isfile()
                with suppress(BrokenPipeError):
                    process.stdin.close()
            said.need(process.returncode, f"{target} of {to.node.name}")
        return number

    def download(self, mount: str, target: Path, exclude: Sequence[str], tell: Callable[[str], None]) -> int:
        """Bring the files of a mount here; what is here of the same name is replaced. How many came.

        Args:
            target: a folder; made when it is not there.
            exclude: patterns of names that stay, as ``tar`` has them.
            tell: takes the name of each file.

        Raises:
            InputError: the application has no such mount.
            RemoteError: they did not come whole.
        """
        path = self.need_mount(mount)
        patterns = [f"--exclude={pattern}" for pattern in exclude]
        # Files that the application changes meanwhile are as whole as a reader of the mount would see them.
        words = ["tar", "--create", *patterns, "--warning=no-file-changed", "--directory", path, "."]
        target.mkdir(parents=True, exist_ok=True)
        with output_of(self.shell(words, terminal=False), f"{path} of {self.node.name}", ended_well=(0, 1)) as stream:
            return unpacked(stream, target, tell)

    def upload(self, mount: str, source: Path, tell: Callable[[str], None]) -> int:
        """Bring files into a mount, as the application's account; what is there of the same name is replaced.

        Args:
            source: a folder whose contents go there.
            tell: takes the name of each file.

        Raises:
            InputError: the application has no such mount, or the source is no folder.
            RemoteError: they did not arrive.
        """
        path = self.need_mount(mount)
        if not source.is_dir():
            raise InputError(f"{source} is no folder")
        words = _unpacking(path)
        number = 0

        def counted(member: tarfile.TarInfo) -> tarfile.TarInfo:
            nonlocal number
            if member.isfile():
                number += 1
                tell(member.name.removeprefix("./"))
            return member

        command = self.shell(words, terminal=False)
        with ErrorOutput() as said:
            with command.running(stdin=subprocess.PIPE, stderr=said.stream) as process:
                assert process.stdin is not None
                # What the command says is why it does not take more.
                with (
                    suppress(BrokenPipeError),
                    tarfile.open(fileobj=process.stdin, mode="w|", format=tarfile.PAX_FORMAT) as members,
                ):
                    members.add(source, arcname=".", filter=counted)
                with suppress(BrokenPipeError):
                    process.stdin.close()
            said.need(process.returncode, f"{path} of {self.node.name}")
        return number

    def _database(
        self,
        client: str,
        relationship: str,
        words: Sequence[str],
        *,
        terminal: bool,
        only: Sequence[str] = (),
        schema: str = "",
    ) -> NodeCommand:
        databases = [name for name, item in self.relationships.items() if item["scheme"] == "mysql"]
        if relationship not in databases:
            raise InputError(
                f"{self.environment.name} has no database {relationship}; it has {', '.join(databases) or 'none'}"
            )
        options = [*(f"--table={name}" for name in only), *([f"--schema={schema}"] if schema else [])]
        asked = [*_agent(self.application), "database", *options, client, relationship, "--", *words]
        return node_command(self.node, asked, terminal=terminal)

    def need_mount(self, name: str) -> str:
        """Where the application sees a mount.

        Raises:
            InputError: it has no such mount.
        """
        path = _within(name)
        if path not in self.mounts:
            raise InputError(
                f"{self.environment.name} has no mount {name}; it has {', '.join(self.mounts) or 'none'}",
                f"trivet mount list {self.environment.label}",
            )
        return f"{HOME}/{path}"


def _agent(application: str) -> list[str]:
    return [AGENT, "application", *(["--of", application] if application else [])]


def enter(environment: Environment, node: str = "", *, mount: str = "", application: str = "") -> ApplicationClient:
    """The application that serves, by a node that answers.

    Args:
        node: a name; empty for the first that answers.
        mount: which one it is for: one that each node has for itself needs a node.
        application: a name; empty for the one that answers by default.

    Raises:
        InputError: there is no such node, or none is named where it counts.
        RemoteError: no node answers, or none serves a release.
    """
    with Nodes(environment) as nodes:
        chosen = environment.node(node) if node else first(nodes)
        try:
            said = nodes.agent(chosen, *_agent(application)[1:], "describe")
        except RemoteError as error:
            if NO_RELEASE not in error.message:
                raise
            raise RemoteError(f"{chosen.name}: {NO_RELEASE}", f"trivet deploy {environment.label} DIR") from error
    mounts = {item["path"].removeprefix(f"{HOME}/"): bool(item["shared"]) for item in said["mounts"]}
    found = ApplicationClient(environment, chosen, said["instance"], mounts, said["relationships"], application)
    if mount and not node and len(environment.machines) > 1 and mounts.get(_within(mount)) is False:
        names = ", ".join(item.name for item in environment.machines)
        raise InputError(f"each node has a mount {mount} of its own: name one by --node ({names})")
    return found


def _unpacking(folder: str) -> list[str]:
    return ["/usr/bin/python3", "-I", "-c", inspect.getsource(unpack), folder]


def _within(name: str) -> str:
    """A mount by its path below the application's root: ``app/etc`` is one, and so is ``/app/app/etc``."""
    return posixpath.normpath(name.strip()).removeprefix(f"{HOME}/").strip("/")


def login(environment: Environment, node: str, words: Sequence[str], *, terminal: bool) -> NodeCommand:
    """The command of this machine that logs in to a node itself.

    Args:
        node: a name; empty for the first that answers.
    """
    with Nodes(environment) as nodes:
        chosen = environment.node(node) if node else first(nodes)
    return node_command(chosen, words, terminal=terminal)


def first(nodes: Nodes) -> Node:
    """The first service node that answers.

    Raises:
        RemoteError: none does.
    """
    environment = nodes.environment
    answers = nodes.run_on(environment.nodes, ["true"], timeout=15)
    for node, answer in zip(environment.nodes, answers, strict=True):
        if answer.reached:
            return node
    raise RemoteError(
        f"no node of {environment.name} can be reached: {answers[0].error}", f"trivet status {environment.label}"
    )
