# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify a backup by restoring and checking it in an ephemeral local container.

The data is streamed through a node, since only nodes can open the repository. The container has no network access.
"""

from __future__ import annotations

import json
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import asdict, replace
from pathlib import Path
from typing import IO, Any

import trivet
from trivet.changes.backup.backups import QUERY_SECONDS, get_backup, reachable_node, require_backups
from trivet.containers.image import Recipe
from trivet.errors import GridError, InputError, RemoteError
from trivet.machines.remote import Nodes, node_command
from trivet.machines.scratch import EXCHANGE, ScratchDatabase, scratch_database, scratch_image
from trivet.model import Environment, Node
from trivet.model.package_sources import PHP_SOURCE, PRESETS, PackageSource, php_versions
from trivet.node.agent import archive
from trivet.node.services.backup.catalogue import Backup, Verification, parse_manifest
from trivet.node.services.backup.restic_errors import BUSY
from trivet.node.specs import debian
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.php import loaded_extensions, packages_of

AGENT, MANIFEST = "agent.pyz", "manifest.json"
EXAMINE = f"""
import sys
from pathlib import Path
sys.path.insert(0, "{EXCHANGE}/{AGENT}")
from trivet.node.services.backup.examine import main
main(sys.argv[1], Path("{EXCHANGE}/{MANIFEST}"))
"""
EXAMINER = ("python3", "-I", "-c", EXAMINE)
EXAMINE_SECONDS = 12 * 3600.0
MEMORY_MIB = 768

LogFunction = Callable[[str], None]


def verify_backup(environment: Environment, name: str, log: LogFunction) -> tuple[Backup, Verification]:
    """Verify the backup with this id or name, or the newest, and record the result.

    Raises:
        InputError: there is no such backup.
        TrivetError: the verification could not run, so there is no result.
    """
    require_backups(environment)
    with Nodes(environment) as nodes:
        backup = get_backup(nodes, name)
        return backup, _verify(nodes, backup, log)


def verify_next_backup(environment: Environment, log: LogFunction) -> tuple[Backup, Verification] | None:
    """Verify the newest backup, unless it already has a result."""
    require_backups(environment)
    with Nodes(environment) as nodes:
        data = nodes.agent(reachable_node(nodes), "backup", "next", timeout=QUERY_SECONDS)["backup"]
        if data is None:
            return None
        backup = parse_manifest(data)
        return backup, _verify(nodes, backup, log)


def _verify(nodes: Nodes, backup: Backup, log: LogFunction) -> Verification:
    node = reachable_node(nodes)
    label, image = f"verification of {backup.id}", verification_image(nodes.environment, backup)
    with scratch_database(log, memory_mib=MEMORY_MIB, label=label, image=image) as server:
        server.stop()
        (server.path / AGENT).write_bytes(archive.build(Path(trivet.__file__).parent))
        (server.path / MANIFEST).write_text(json.dumps(backup.to_dict()), encoding="utf-8")
        log(f"restoring the database of {backup.id}")
        database = _examine_part(server, nodes, node, backup, "database")
        log(f"reading {backup.files.number} files of {backup.id}")
        files = _examine_part(server, nodes, node, backup, "files")
        page = {"page": "", "problems": []}
        if not (database["problems"] or files["problems"]):
            log(f"requesting the health page of the application in {backup.id}")
            page = json.loads(server.run([*EXAMINER, "page"], timeout=EXAMINE_SECONDS))
    problems = (*database["problems"], *files["problems"], *page["problems"])
    verification = Verification(
        at=time.time(),
        good=not problems,
        seconds=round(database["seconds"] + files["seconds"], 1),
        where=socket.gethostname(),
        problems=problems,
        page=str(page["page"]),
    )
    argv = ["trivet-agent", "backup", "proved", backup.id]
    nodes.parse_response(nodes.send(node, argv, json.dumps(asdict(verification)), QUERY_SECONDS), argv[1:])
    return verification


def _examine_part(server: ScratchDatabase, nodes: Nodes, node: Node, backup: Backup, part: str) -> dict[str, Any]:
    started = time.monotonic()
    try:
        with stream_backup(node, backup, part) as stream:
            output = server.run([*EXAMINER, part], stdin=stream, timeout=EXAMINE_SECONDS)
    except RemoteError as error:
        if BUSY in error.message:
            raise
        # The backup counts as damaged only if the repository is reachable. Otherwise this raises.
        nodes.agent(node, "backup", "list", timeout=QUERY_SECONDS)
        return {"seconds": time.monotonic() - started, "problems": [error.message]}
    result: dict[str, Any] = json.loads(output)
    return result


@contextmanager
def stream_backup(node: Node, backup: Backup, part: str) -> Iterator[IO[bytes]]:
    """Stream a part of a backup from the repository: ``database`` (in mariadb-backup's format) or ``files``.

    Raises:
        RemoteError: the stream was incomplete. The message includes the repository's error.
    """
    command = node_command(node, ["trivet-agent", "backup", "dump", backup.id, part], terminal=False).read
    consumer_error: GridError | None = None
    with tempfile.TemporaryFile() as stderr:
        with command.running(stdout=subprocess.PIPE, stderr=stderr) as process:
            assert process.stdout is not None
            try:
                yield process.stdout
            except GridError as error:
                # The consumer of a truncated stream fails first, but the repository's error has the cause.
                consumer_error = error
            finally:
                process.stdout.close()
        stderr.seek(0)
        if process.returncode != 0:
            reason = stderr.read().decode(errors="replace").strip()[-500:] or "no error output"
            raise RemoteError(f"cannot read the {part} of {backup.id}: {reason}")
    if consumer_error is not None:
        raise consumer_error


def verification_image(environment: Environment, backup: Backup) -> Recipe:
    """Return an image with the backup's MariaDB series and its release's PHP, preferably on the nodes' Debian.

    Raises:
        InputError: Neither Debian nor ``php_source`` provides the backup's PHP together with its MariaDB.
    """
    series = ".".join(backup.database.version.split(".")[:2])
    node_release = debian.RELEASES[environment.terms[DEBIAN_RELEASE]]
    database_source, php_source = environment.database_source, environment.php_source
    candidates: list[tuple[debian.Release, PackageSource | None]] = []
    if database_source and database_source.series == series:
        candidates.append((node_release, database_source))
    candidates += [(release, None) for release in debian.RELEASES.values() if release.mariadb == series]
    for release, source in candidates or [(debian.DEFAULT, None)]:
        if source and backup.instance and not backup.php and len(candidates) > 1:
            # A backup without a PHP version is from an older Trivet, which used Debian's own MariaDB and PHP.
            continue
        php = backup.php or release.php
        if php not in php_versions(release, php_source):
            continue
        image = scratch_image(release.name, source)
        extensions = packages_of(php, backup.extensions or loaded_extensions(php, ()))
        packages = tuple(sorted({*image.packages, "redis-server", "zstd", f"php{php}-cli", *extensions}))
        image = replace(image, name=f"proof-{release.name}", packages=packages)
        if backup.php and php_source and php in php_source.versions:
            # An extension's package may install a second PHP.
            commands = (*image.commands, f"chroot $1 update-alternatives --set php /usr/bin/php{php}")
            image = replace(image, commands=commands, package_sources=(*image.package_sources, php_source))
        return image
    raise InputError(
        f"backup {backup.id} cannot be verified: its release needs PHP {backup.php}, and neither {PHP_SOURCE} nor a "
        f"Debian release with MariaDB {series} has it",
        f"add this line to {environment.inventory}: {PHP_SOURCE}: {PRESETS[PHP_SOURCE].name}",
    )
