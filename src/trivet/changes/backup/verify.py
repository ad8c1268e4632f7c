# SPDX-License-Identifier: GPL-3.0-or-later
"""Proves a backup: it is restored in a container of this machine that is thrown away, and looked into.

The data come by way of a node, which alone can open the store. The container reaches nothing.
"""

from __future__ import annotations

import json
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import IO, Any

import trivet
from trivet.changes.backup.backups import ASK_SECONDS, chosen, manifest, need_backups, some_node
from trivet.changes.backup.verification_image import verification_image
from trivet.errors import GridError, RemoteError
from trivet.machines.remote import Nodes, node_command
from trivet.machines.scratch import EXCHANGE, ScratchDatabase, scratch_database
from trivet.model import Environment, Node
from trivet.node.agent import archive
from trivet.node.services.backup.catalogue import Backup, Verification, backup_of
from trivet.node.services.backup.restic_errors import BUSY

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

Say = Callable[[str], None]


def prove(environment: Environment, name: str, say: Say) -> tuple[Backup, Verification]:
    """Restore a backup, look into it, and note what became of it.

    Args:
        name: its id or name; empty for the newest.

    Raises:
        InputError: there is none.
        TrivetError: it could not be tried: nothing is known of it then.
    """
    need_backups(environment)
    with Nodes(environment) as nodes:
        backup = chosen(nodes, name)
        return backup, _proven(nodes, backup, say)


def prove_next(environment: Environment, say: Say) -> tuple[Backup, Verification] | None:
    """The same for the newest backup, unless it was tried already."""
    need_backups(environment)
    with Nodes(environment) as nodes:
        found = nodes.agent(some_node(nodes), "backup", "next", timeout=ASK_SECONDS)["backup"]
        if found is None:
            return None
        backup = backup_of(found)
        return backup, _proven(nodes, backup, say)


def _proven(nodes: Nodes, backup: Backup, say: Say) -> Verification:
    node = some_node(nodes)
    label, image = f"proof of {backup.id}", verification_image(nodes.environment, backup)
    with scratch_database(say, memory_mib=MEMORY_MIB, label=label, image=image) as server:
        server.stop()
        (server.path / AGENT).write_bytes(archive.build(Path(trivet.__file__).parent))
        (server.path / MANIFEST).write_text(manifest(backup), encoding="utf-8")
        say(f"restoring the database of {backup.id}")
        database = _examined(server, nodes, node, backup, "database")
        say(f"reading {backup.files.number} files of {backup.id}")
        files = _examined(server, nodes, node, backup, "files")
        page = {"page": "", "problems": []}
        if not (database["problems"] or files["problems"]):
            say(f"asking the application of {backup.id} for its health page")
            page = json.loads(server.run([*EXAMINER, "page"], timeout=EXAMINE_SECONDS))
    problems = (*database["problems"], *files["problems"], *page["problems"])
    proof = Verification(
        at=time.time(),
        good=not problems,
        seconds=round(database["seconds"] + files["seconds"], 1),
        where=socket.gethostname(),
        problems=problems,
        page=str(page["page"]),
    )
    words = ["trivet-agent", "backup", "proved", backup.id]
    nodes.answer(nodes.send(node, words, json.dumps(asdict(proof)), ASK_SECONDS), words[1:])
    return proof


def _examined(server: ScratchDatabase, nodes: Nodes, node: Node, backup: Backup, part: str) -> dict[str, Any]:
    began = time.monotonic()
    try:
        with reading(node, backup, part) as stream:
            said = server.run([*EXAMINER, part], stdin=stream, timeout=EXAMINE_SECONDS)
    except RemoteError as error:
        if BUSY in error.message:
            raise
        # A store that is away says nothing of what it has; one that answers and cannot give it back does.
        nodes.agent(node, "backup", "list", timeout=ASK_SECONDS)
        return {"seconds": time.monotonic() - began, "problems": [error.message]}
    found: dict[str, Any] = json.loads(said)
    return found


@contextmanager
def reading(node: Node, backup: Backup, part: str) -> Iterator[IO[bytes]]:
    """A part of a backup as it comes out of the store: ``database`` in the format of mariadb-backup, or ``files``.

    Raises:
        RemoteError: it does not come whole, in the store's own words.
    """
    command = node_command(node, ["trivet-agent", "backup", "dump", backup.id, part], terminal=False).read
    cut_short: GridError | None = None
    with tempfile.TemporaryFile() as said:
        with command.running(stdout=subprocess.PIPE, stderr=said) as process:
            assert process.stdout is not None
            try:
                yield process.stdout
            except GridError as error:
                # Whoever reads what ends too early fails first; the store knows why.
                cut_short = error
            finally:
                process.stdout.close()
        said.seek(0)
        if process.returncode != 0:
            why = said.read().decode(errors="replace").strip()[-500:] or "no word"
            raise RemoteError(f"{part} of {backup.id} cannot be read: {why}")
    if cut_short is not None:
        raise cut_short
