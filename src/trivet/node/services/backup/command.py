# SPDX-License-Identifier: GPL-3.0-or-later
"""``backup …``: make, list, read, prove and restore backups, and take the binary logs into the store."""

from __future__ import annotations

import argparse
import contextlib
import json
import signal
import sys
import time
from collections.abc import Callable, Mapping
from types import FrameType
from typing import Any, NoReturn

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.backup import binary_logs, exchange, make, restore, stored
from trivet.node.services.backup.catalogue import due, proof_of, to_prove
from trivet.node.services.backup.collect import collect
from trivet.node.services.backup.database import FLAG, STREAM, flags, take_part
from trivet.node.services.backup.eligibility import LOOK_SECONDS, WRITER, has_writer, why_not
from trivet.node.services.backup.restored import Restored
from trivet.node.services.backup.rules import troubles, under_way
from trivet.node.services.backup.settings import load
from trivet.node.services.backup.shared_state import (
    BACKUP,
    FAILED,
    LAST,
    LOG,
    PROVEN,
    RUNNING,
    SHIPPED,
    UNPROVEN,
    Notes,
)
from trivet.node.services.backup.store import Store

UNITS = ("trivet-backup.service", "trivet-backup-by-hand.service")
PATIENCE_HOURS = 1.0
"""After so long any node that can make the backup does, be it the writer: better a slow minute than none."""
ALONE_SECONDS = 150.0
"""After so long without binary logs of another node, the one with the writer sends its own."""
GAP_HOURS = 5 / 60
"""Between two backups while the binary logs of a node do not go on from the last one."""
STOP_SECONDS = 120.0
STOPPED_PAUSE_SECONDS = 3600.0
"""Whoever stops a backup wants none for a while."""
STRANGER = (
    "the store has backups of before this environment was set up anew: have them back by `trivet restore`, or begin "
    "with what is here by `trivet backup create`"
)

Config = Mapping[str, Any]


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``backup …`` to the agent's command line."""
    commands = subparsers.add_parser("backup", help="backups of the environment").add_subparsers(required=True)

    def add(name: str, run: Callable[[argparse.Namespace, Config], Any], text: str) -> argparse.ArgumentParser:
        command = commands.add_parser(name, help=text)
        command.set_defaults(run=run)
        return command

    create = add("create", run_create, "make one here; progress goes to standard error")
    create.add_argument("--keep", default="", metavar="NAME", help="keep it for good, by this name")
    create.add_argument("--owner", required=True)
    create.add_argument("--anywhere", action="store_true", help="also on the node that has the database writer")
    add("store", run_store, "create the store if there is none")
    add("due", run_due, "make a backup if it is time and this node is fit")
    add("log", run_log, "take the binary logs into the store")
    add("list", run_list, "list the backups in the store")
    add("fit", run_fit, "tell why this node makes no backup now")
    stop = add("stop", run_stop, "stop the backup that is being made here")
    stop.add_argument("--owner", default="", help="who wants none for a while; without, another node makes it anew")
    add("prune", run_prune, "delete the backups that are too old")
    add("forget", run_forget, "delete backups from the store").add_argument("id", nargs="+")
    add("next", run_next, "show the backup to prove next")
    proved = add("proved", run_proved, "record the result of a proof; read it as JSON from standard input")
    proved.add_argument("id")
    dump = add("dump", run_dump, "write a part of a backup to standard output")
    dump.add_argument("id")
    dump.add_argument("part", choices=("database", "files"))
    _add_restore(add)


def _add_restore(add: Callable[..., argparse.ArgumentParser]) -> None:
    database = add("load", run_load, "load a database from a backup, beside the live one")
    everything = add("prepare", run_prepare, "prepare the data of the whole database server, beside the live data")
    install = add("install", run_install, "replace the live data with the prepared data, in a new cluster")
    install.add_argument("--id", required=True)
    files = add("files", run_files, "restore shared files")
    for command in (database, everything, files):
        command.add_argument("--id", default="")
        command.add_argument("--to", type=float, metavar="EPOCH", help="a moment; `inf` for the last change there is")
    database.add_argument("--database", required=True)
    database.add_argument("--table", action="append", default=[])
    database.add_argument("--into", required=True)
    files.add_argument("--path", default="")
    files.add_argument("--into", default="")
    place = add("exchange", run_exchange, "have a restored database in the place of the live one")
    place.add_argument("database")
    place.add_argument("restored")
    place.add_argument("kept")
    add("give-way", run_give_way, "stop this node's database, and have it take a whole copy at its next start")


def say(text: str) -> None:
    """Tell a line of progress. Whoever listened may be gone: the backup goes on."""
    with contextlib.suppress(BrokenPipeError):
        sys.stderr.write(f"{text}\n")
        sys.stderr.flush()


def _broken_off(_number: int, _frame: FrameType | None) -> NoReturn:
    raise AgentError("it was broken off")


def _alone(config: NodeConfig, work: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Do it while no other node makes a backup; asked to end, this one cleans up first."""
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, _broken_off)
    notes = Notes(config)
    with notes.alone(BACKUP) as free:
        if not free:
            raise AgentError(f"{notes.doing(BACKUP)} makes a backup just now")
        return work()


def run_store(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Harmless when it is there. A new one has none of the backups that the notes name, and gets its first at once."""
    made, node = Store(load()).ensure(), NodeConfig.from_mapping(config)
    if made and Notes(node).read(LAST):
        restore.begin_anew(node)
        Notes(node).remove(PROVEN)
    return {"made": made}


def run_create(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Make one now."""
    node, settings = NodeConfig.from_mapping(config), load()
    if not args.anywhere and (why := why_not(node)):
        raise AgentError(f"{node.name} {why}")
    return _alone(node, lambda: make.make(node, settings, args.keep, args.owner, say).to_dict())


def run_due(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Make one, unless it is not time or another node is to."""
    node, settings = NodeConfig.from_mapping(config), load()
    last, now = (Notes(node).read(LAST) or {}).get("began"), time.time()
    hours = min(settings.hours, GAP_HOURS) if Notes(node).gap() else settings.hours
    if not due(last, hours, now) or Notes(node).waits():
        return {"made": None}
    why = why_not(node)
    late = last is not None and due(last, settings.hours + PATIENCE_HOURS, now)
    if why and not (late and why == WRITER):
        return {"made": None, "why": why}

    if last is None and stored.read_all(Store(settings)).any:
        _refuse_to_follow(node)
        return {"made": None, "why": STRANGER}

    def work() -> dict[str, Any]:
        # Another node may have made it while this one asked.
        if (Notes(node).read(LAST) or {}).get("began") != last:
            return {"made": None}
        made = make.make(node, settings, "", f"backup@{node.name}", say)
        try:
            make.prune(settings, Store(settings), time.time(), Notes(node))
        except AgentError as problem:
            # The backup is whole all the same, and the next one prunes too.
            say(f"old backups stay for now: {problem}")
        return {"made": made.id}

    return _alone(node, work)


def _refuse_to_follow(node: NodeConfig) -> None:
    """Make no backup of an environment that was set up anew while the store has those of the one before.

    It would be the newest, and have nothing: whoever restores in a hurry would get it.
    """
    Notes(node).failed(STRANGER)


def run_log(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Take the binary logs, as the one node that does."""
    node, settings = NodeConfig.from_mapping(config), load()
    Store(settings).tidy()
    notes = Notes(node)
    if not (notes.read(LAST) or {}).get("id"):
        return {"why": "there is no backup that they could go on from"}
    why = why_not(node, in_changes=True)
    shipped = (notes.read(SHIPPED) or {}).get("at", 0.0)
    # While the other nodes are away, drained or without their logs, the one with the writer alone can.
    if why and not (why == WRITER and (time.time() - shipped > ALONE_SECONDS or notes.gap())):
        return {"why": why}
    with notes.alone(LOG) as free:
        if not free:
            return {"why": f"{notes.doing(LOG)} does it"}
        return binary_logs.ship(node.name, Store(settings), notes)


def run_list(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Every whole backup, the oldest first, those that cannot be restored, and what is under way or wrong."""
    there = stored.read_all(Store(load()))
    told: list[str] = []
    # After a total loss there may be a store, and no volume with notes yet.
    with contextlib.suppress(NoAnswer):
        facts = collect(NodeConfig.from_mapping(config), Deadline(LOOK_SECONDS))
        found = (*under_way(facts, time.time()), *troubles(facts, time.time()))
        # Whether there is none, the list says itself.
        told = [item.reason for item in found if item.problem != "none"]
    if there.unread:
        told.append(f"snapshots that the store cannot read: {', '.join(item[:8] for item in there.unread)}")
    return {"backups": [item.to_dict() for item in there.backups], "damaged": there.damaged, "told": told}


def run_next(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """The newest, unless it was tried. The store is asked only where the notes do not say it."""
    notes = Notes(NodeConfig.from_mapping(config))
    tried = {(notes.read(name) or {}).get("id") for name in (PROVEN, UNPROVEN)}
    if (notes.read(LAST) or {}).get("id") in tried | {None}:
        return {"backup": None}
    found = to_prove(stored.read_all(Store(load())).backups)
    return {"backup": found.to_dict() if found else None}


def run_proved(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Keep it in the store, where it outlives the nodes."""
    node, settings = NodeConfig.from_mapping(config), load()
    store = Store(settings)
    make.note_proof(node, store, args.id, proof_of(json.load(sys.stdin)))
    return {"pruned": make.prune(settings, store, time.time(), Notes(node))}


def run_prune(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """By the table of ages."""
    settings = load()
    return {"pruned": make.prune(settings, Store(settings), time.time(), Notes(NodeConfig.from_mapping(config)))}


def run_fit(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """``why`` is null when it may; ``writer`` says whether it has the database writer."""
    node = NodeConfig.from_mapping(config)
    return {"why": why_not(node), "writer": has_writer(node)}


def run_stop(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """End it; another node, or this one later, makes it anew."""
    node = NodeConfig.from_mapping(config)
    stopped = _made_here(node)
    # systemd refuses to stop a unit that it has not loaded, and a transient one is gone with its run.
    words = ["systemctl", "list-units", "--plain", "--no-legend", "--state=active,activating,deactivating", *UNITS]
    units = [line.split()[0] for line in run_command(words, 30.0).stdout.splitlines() if line.strip()]
    if units:
        run_command(["systemctl", "stop", *units], STOP_SECONDS)
    if flags().get(FLAG):
        # It was killed before it could.
        take_part()
    if stopped:
        notes = Notes(node)
        notes.remove(RUNNING)
        notes.remove(FAILED)
        if args.owner:
            notes.failed(f"{args.owner} stopped it", STOPPED_PAUSE_SECONDS)
    return {"stopped": stopped}


def _made_here(node: NodeConfig) -> bool:
    """Whether this node makes a backup; a volume that is away, where that is noted, keeps none from being stopped."""
    try:
        return (Notes(node).read(RUNNING) or {}).get("node") == node.name
    except AgentError:
        return flags().get(FLAG) is not None


def run_forget(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """What only they had goes with them: a store that is full has room then."""
    settings = load()
    if settings.append_only:
        raise AgentError("the store is append-only (backup_append_only): remove backups there, with restic")
    store = Store(settings)
    there = stored.read_all(store)
    names = [name if name in there.damaged else stored.named(there, name).id for name in args.id]
    store.forget(there.of(names), prune=True)
    after = stored.read_all(store)
    with contextlib.suppress(AgentError, OSError):
        make.correct(Notes(NodeConfig.from_mapping(config)), after, time.time())
    if left := [name for name in names if after.of([name])]:
        raise AgentError(f"the store still has {', '.join(left)}")
    return {"forgotten": args.id}


def run_dump(args: argparse.Namespace, _config: Config) -> NoReturn:
    """Become restic: what it reads goes to standard output as it is."""
    store = Store(load())
    backup = stored.found(store, args.id)
    if args.part == "database":
        store.become(["dump", backup.database.snapshot, f"/{STREAM}"])
    store.become(["dump", backup.files.snapshot, backup.files.root])


def run_load(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """The live tables are not touched."""
    store = Store(load())
    backup = restore.chosen(store, args.id, args.to)
    with restore.database_of(NodeConfig.from_mapping(config), store, backup, args.to, say) as server:
        rows = exchange.load_beside(server, args.database, args.table, args.into, say)
    return {"backup": backup.id, "into": args.into, "rows": rows}


def run_exchange(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    """The live tables are kept."""
    return exchange.exchange(args.database, args.restored, args.kept)


def run_prepare(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """The live data are not touched."""
    store = Store(load())
    backup = restore.chosen(store, args.id, args.to)
    restore.prepare(Restored(restore.FOLDER), NodeConfig.from_mapping(config), store, backup, args.to, say)
    return {"backup": backup.id}


def run_install(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """MariaDB must run on no other node."""
    kept = restore.install(args.id)
    restore.begin_anew(NodeConfig.from_mapping(config))
    return {"kept": kept}


def run_give_way(_args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    """Its data are replaced when it starts."""
    restore.give_way()
    return {"stopped": True}


def run_files(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Whole, or one path."""
    store = Store(load())
    backup = restore.chosen(store, args.id, args.to)
    done = restore.restore_files(NodeConfig.from_mapping(config), store, backup, args.path, args.into)
    return {"backup": backup.id, **done}
