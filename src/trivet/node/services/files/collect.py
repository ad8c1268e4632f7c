# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the state of GlusterFS on this node.

``gluster volume status`` is avoided: it is a cluster-wide transaction, glusterd allows only one at a time, and all
nodes collect at once. Local processes are found through their pid files instead, and the heal report shows whether
every brick responds.
"""

from __future__ import annotations

import math
import os
import time
import xml.etree.ElementTree as ElementTree
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, QueryTimeout, run, unit_state
from trivet.node.health.parallel import ASSEMBLY_SECONDS, run_parallel
from trivet.node.services.files.facts import BrickHeal, FilesFacts, Peer
from trivet.node.specs.files import BRICK, GLUSTERD_DIRECTORY, MOUNT, VOLUME

UNIT = "glusterd.service"
GLUSTER = "gluster"
RUN_DIRECTORY = Path("/run/gluster")
VOLUME_STORE = GLUSTERD_DIRECTORY / "vols"
CONNECTIONS = ".meta/graphs/active"
"""Where a GlusterFS mount exposes its translators. Those named ``…-client-…`` are its connections to bricks."""
MARKS = ".trivet-health"
MIN_MARK_AGE_SECONDS = 10.0
"""A newer mark is not replaced, because the other nodes are checked at about the same time and may not have seen it."""
HEAL_INDEX = ".glusterfs/indices/xattrop"
"""A brick's index of the files that are out of date on another brick or in split-brain."""
_INDEX_BASE = "xattrop-"
"""The base file that all index entries are hard links to."""
_LOCKED = ("another transaction is in progress", "locking failed")


def collect(config: NodeConfig, deadline: Deadline, *, heal: bool = True) -> FilesFacts:
    """Collect the facts. The ``heal`` report connects to every brick and accounts for 80% of the cost."""
    if config.web_only:
        return client_facts(run_parallel({"files: mount": lambda: mount_facts(config)}, deadline.left()))
    volume = config.terms[VOLUME]
    status, replicas = read_volume_info(VOLUME_STORE / volume / "info")
    facts = FilesFacts(
        glusterd=unit_state(UNIT, deadline),
        volume_status=status,
        replicas=replicas,
        brick_online=is_process_alive(brick_pids(volume), b"glusterfsd"),
        self_heal_online=is_process_alive(RUN_DIRECTORY.glob("**/*shd.pid"), b"glusterfs"),
        heal_asked=heal,
    )
    queries: dict[str, Callable[[], FilesFacts]] = {
        "files: peers": lambda: FilesFacts(peers=parse_peers(gluster(("peer", "status"), deadline))),
        "files: mount": lambda: mount_facts(config),
    }
    if heal and replicas > 1:
        args = ("volume", "heal", volume, "info", "summary")
        queries["files: heal"] = lambda: FilesFacts(heal=parse_heal(gluster(args, deadline)))
    return merge_results(facts, run_parallel(queries, deadline.left() - ASSEMBLY_SECONDS))


def refresh(config: NodeConfig, _deadline: Deadline, facts: FilesFacts) -> FilesFacts:
    """Read the brick's heal index, because cached facts rarely include a heal report."""
    return replace(facts, heal_index_empty=not has_pending_heals(config.terms[BRICK] / HEAL_INDEX))


def has_pending_heals(index: Path) -> bool:
    """Return whether the heal index has entries. False on a node without a brick."""
    try:
        return any(not path.name.startswith(_INDEX_BASE) for path in index.iterdir())
    except FileNotFoundError:
        return False


def client_facts(results: Mapping[str, FilesFacts | NoAnswer]) -> FilesFacts:
    """Return the facts of the mount, which is all that a web node has. A mount that times out is hung or slow."""
    mount = results["files: mount"]
    if isinstance(mount, NoAnswer):
        return FilesFacts(mounted=True, mount_error=str(mount), mount_timed_out=isinstance(mount, QueryTimeout))
    return mount


def merge_results(facts: FilesFacts, results: Mapping[str, FilesFacts | NoAnswer]) -> FilesFacts:
    peers, mount = results["files: peers"], client_facts(results)
    heal = results.get("files: heal", FilesFacts())
    if isinstance(peers, NoAnswer):
        facts = replace(facts, error=str(peers), down=facts.glusterd in ("inactive", "failed", "masked"))
    else:
        facts = replace(facts, peers=peers.peers)
    heal_fields = {"heal_error": str(heal)} if isinstance(heal, NoAnswer) else {"heal": heal.heal}
    facts = replace(facts, **heal_fields)
    return replace(
        facts,
        mounted=mount.mounted,
        writable=mount.writable,
        mount_error=mount.mount_error,
        mount_timed_out=mount.mount_timed_out,
        written=mount.written,
        previous=mount.previous,
        seen=mount.seen,
        bricks_unheard=mount.bricks_unheard,
    )


def gluster(args: tuple[str, ...], deadline: Deadline) -> ElementTree.Element:
    """Run a gluster command, retrying while another transaction holds the lock. Raise NoAnswer if it fails."""
    while True:
        output = run([GLUSTER, "--mode=script", f"--timeout={math.ceil(deadline.call())}", *args, "--xml"], deadline)
        try:
            root = ElementTree.fromstring(output.stdout)
        except ElementTree.ParseError as error:
            raise NoAnswer(f"gluster {' '.join(args)}: {output.complaint}") from error
        if (root.findtext("opRet") or "0") == "0":
            return root
        message = root.findtext("opErrstr") or output.complaint
        if not message.lower().startswith(_LOCKED):
            raise NoAnswer(f"gluster {' '.join(args)}: {message}")
        time.sleep(min(0.3, deadline.call()))


def parse_peers(root: ElementTree.Element) -> tuple[Peer, ...]:
    """Parse the output of ``peer status``."""
    return tuple(
        Peer(
            name=peer.findtext("hostname") or "",
            connected=peer.findtext("connected") == "1",
            state=peer.findtext("stateStr") or "",
        )
        for peer in root.iter("peer")
    )


def read_volume_info(path: Path) -> tuple[str, int]:
    """Read the volume's status and replica count from glusterd's local store; ``("", 0)`` if there is no volume."""
    try:
        lines = path.read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        return "", 0
    values = dict(line.split("=", 1) for line in lines if "=" in line)
    status = {"0": "Created", "1": "Started", "2": "Stopped"}.get(values.get("status", ""), "")
    return status, int(values.get("replica_count", 0))


def parse_heal(root: ElementTree.Element) -> tuple[BrickHeal, ...]:
    """Parse ``heal info summary``. An unreachable brick has ``-`` for its counts."""
    return tuple(_brick_heal(brick) for brick in root.iter("brick"))


def _brick_heal(brick: ElementTree.Element) -> BrickHeal:
    total = _count(brick.findtext("totalNumberOfEntries"))
    split_brain = _count(brick.findtext("numberOfEntriesInSplitBrain"))
    return BrickHeal(
        brick=brick.findtext("name") or "",
        connected=brick.findtext("status") == "Connected",
        pending=None if total is None else total - (split_brain or 0),
        split_brain=split_brain,
    )


def _count(text: str | None) -> int | None:
    return int(text) if text is not None and text.isdigit() else None


def brick_pids(volume: str) -> Iterator[Path]:
    return RUN_DIRECTORY.glob(f"vols/{volume}/*.pid")


def is_process_alive(pid_files: Iterable[Path], program: bytes) -> bool:
    """Return whether any pid file names a running process of the program. Pid files survive a crash."""
    for pid_file in pid_files:
        try:
            pid = int(pid_file.read_text(encoding="ascii"))
            command = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")[0]
        except (OSError, ValueError):
            continue
        if command.rsplit(b"/", 1)[-1] == program:
            return True
    return False


def mount_facts(config: NodeConfig) -> FilesFacts:
    """Check that the volume is mounted and writable, and read the other nodes' write marks through it."""
    mount = config.terms[MOUNT]
    if not mount.is_mount():
        return FilesFacts()
    marks = mount / MARKS
    try:
        marks.mkdir(mode=0o700, exist_ok=True)
        written, previous = write_mark(marks / config.name, round(time.time(), 3))
        read = {member.name: read_mark(marks / member.name) for member in config.members}
        disconnected = disconnected_bricks(mount, config.terms[VOLUME])
    except OSError as error:
        return FilesFacts(mounted=True, mount_error=str(error))
    seen = {name: mark for name, mark in read.items() if mark is not None}
    return FilesFacts(
        mounted=True, writable=True, written=written, previous=previous, seen=seen, bricks_unheard=disconnected
    )


def disconnected_bricks(mount: Path, volume: str) -> tuple[str, ...]:
    """Return the addresses of bricks that are down, or hung for longer than ping-timeout, as seen by the mount.

    This reads the mount's metadata files and does not contact any brick.
    """
    parts = (mount / CONNECTIONS).glob(f"{volume}-client-*")
    return tuple(
        sorted(
            (part / "options/remote-host").read_text(encoding="utf-8").strip()
            for part in parts
            if "connected = 0" in (part / "private").read_text(encoding="utf-8")
        )
    )


def write_mark(path: Path, now: float) -> tuple[float | None, float | None]:
    """Write this node's timestamp mark. Return it and the earlier mark that every node must have seen by now.

    The earlier mark is two writes old, not one: a GlusterFS 10.3 client can briefly miss a write even 42 s later, and
    that must not make a healthy node fail its check.

    A mark younger than MIN_MARK_AGE_SECONDS is rewritten unchanged as a write test, and ``(None, None)`` is returned.
    """
    marks = _read_marks(path)
    is_recent = bool(marks) and 0 <= now - marks[0] < MIN_MARK_AGE_SECONDS
    timestamps = marks if is_recent else (now, *marks[:1])
    # Write in place, without a rename, so that the other nodes keep reading the same file.
    with path.open("r+b" if path.exists() else "wb") as file:
        file.write(f"{' '.join(f'{mark:.3f}' for mark in timestamps)}\n".encode())
        file.flush()
        os.fsync(file.fileno())
    return (None, None) if is_recent else (now, marks[1] if len(marks) > 1 else None)


def read_mark(path: Path) -> float | None:
    return next(iter(_read_marks(path)), None)


def _read_marks(path: Path) -> tuple[float, ...]:
    """Return up to two timestamps from a mark file, newest first."""
    try:
        return tuple(map(float, path.read_text(encoding="ascii").split()[:2]))
    except (FileNotFoundError, ValueError):
        return ()


COLLECT = Collect(facts=FilesFacts, full=collect, often=partial(collect, heal=False), refresh=refresh)
