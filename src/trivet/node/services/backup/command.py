# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent backup`` commands: create, list, verify and restore backups, and upload binary logs."""

from __future__ import annotations

import argparse
import contextlib
import json
import signal
import sys
import time
from collections.abc import Iterator
from functools import partial
from types import FrameType
from typing import Any, NoReturn

from trivet.node.common.arguments import Subparsers, add_command, add_group
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.listed_flags import Config
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.application.instance import list_units
from trivet.node.services.backup import binary_logs, exchange, make, restore, stored
from trivet.node.services.backup.catalogue import is_due, next_to_verify, parse_verification
from trivet.node.services.backup.collect import collect
from trivet.node.services.backup.database import FLAG, STREAM, flags, rejoin_flow_control
from trivet.node.services.backup.eligibility import CHECK_SECONDS, WRITER, has_writer, ineligibility_reason
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.rules import backup_problems, running_backup
from trivet.node.services.backup.settings import load
from trivet.node.services.backup.shared_state import (
    BACKUP,
    FAILED,
    LAST,
    LOG,
    RUNNING,
    SHIPPED,
    VERIFICATION_FAILED,
    VERIFIED,
    BackupState,
)

UNITS = ("trivet-backup.service", "trivet-backup-by-hand.service")
WRITER_FALLBACK_HOURS = 1.0
"""Once a backup is this overdue, even the writer's node may create it: a slow minute is better than no backup."""
WRITER_UPLOAD_SECONDS = 150.0
"""If no other node has uploaded binary logs for this long, the writer's node uploads its own."""
GAP_HOURS = 5 / 60
"""Backup interval while a node's binary logs do not continue from the last backup."""
STOP_SECONDS = 120.0
STOPPED_PAUSE_SECONDS = 3600.0
"""Delay before the next scheduled backup after an operator has stopped one."""
REBUILT_MESSAGE = (
    "the repository has backups from before this environment was rebuilt: restore one with `trivet restore`, or back "
    "up the current data with `trivet backup create`"
)


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "backup", "manage backups")
    add = partial(add_command, commands)
    create = add("create", run_create, "create a backup on this node; progress goes to standard error")
    create.add_argument("--keep", default="", metavar="NAME", help="retain it indefinitely under this name")
    create.add_argument("--owner", required=True)
    create.add_argument("--anywhere", action="store_true", help="run even on the database writer's node")
    add("store", run_store, "initialize the repository if it does not exist")
    add("due", run_due, "create a backup if one is due and this node is eligible")
    add("log", run_log, "upload the binary logs")
    add("list", run_list, "list the backups in the repository")
    add("fit", run_eligibility, "check whether this node can create a backup")
    stop = add("stop", run_stop, "stop the backup running on this node")
    stop.add_argument("--owner", default="", help="also pause scheduled backups, on behalf of this user")
    add("prune", run_prune, "delete expired backups")
    add("forget", run_forget, "delete backups from the repository").add_argument("id", nargs="+")
    add("next", run_next, "show the next backup to verify")
    add("proved", run_record_verification, "record a verification result, read as JSON from standard input", "id")
    dump = add("dump", run_dump, "write one part of a backup to standard output", "id")
    dump.add_argument("part", choices=("database", "files"))
    database = add("load", run_load, "load a database from a backup alongside the live one")
    prepare = add("prepare", run_prepare, "prepare a restored data directory alongside the live one")
    install = add("install", run_install, "form a new cluster from the prepared data")
    install.add_argument("--id", required=True)
    files = add("files", run_files, "restore shared files")
    for command in (database, prepare, files):
        command.add_argument("--id", default="")
        command.add_argument("--to", type=float, metavar="EPOCH", help="point in time; `inf` for the latest change")
    database.add_argument("--database", required=True)
    database.add_argument("--table", action="append", default=[])
    database.add_argument("--into", required=True)
    files.add_argument("--path", default="")
    files.add_argument("--into", default="")
    add("exchange", run_exchange, "swap a restored database with the live one", "database", "restored", "kept")
    add("give-way", run_force_resync, "stop MariaDB and force a full state transfer at its next start")


def print_progress(text: str) -> None:
    """Print a progress line. The backup continues if the caller has disconnected."""
    with contextlib.suppress(BrokenPipeError):
        sys.stderr.write(f"{text}\n")
        sys.stderr.flush()


def _raise_interrupted(_number: int, _frame: FrameType | None) -> NoReturn:
    raise AgentError("the backup was interrupted")


@contextlib.contextmanager
def _exclusively(state: BackupState) -> Iterator[None]:
    """Hold the cluster-wide backup lock. Signals become errors, so that cleanup runs."""
    for signal_number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(signal_number, _raise_interrupted)
    with state.try_lock(BACKUP) as acquired:
        if not acquired:
            raise AgentError(f"a backup is already running on {state.lock_holder(BACKUP)}")
        yield


def run_store(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Initialize the repository if needed. A new repository resets the shared state, so a backup is due at once."""
    created, node = Repository(load()).ensure(), NodeConfig.from_mapping(config)
    if created and BackupState(node).read(LAST):
        restore.reset_backup_state(node)
        BackupState(node).remove(VERIFIED)
    return {"made": created}


def run_create(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    node, settings = NodeConfig.from_mapping(config), load()
    if not args.anywhere and (reason := ineligibility_reason(node)):
        raise AgentError(f"{node.name} {reason}")
    with _exclusively(BackupState(node)):
        return make.create_backup(node, settings, args.keep, args.owner, print_progress).to_dict()


def run_due(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    node, settings = NodeConfig.from_mapping(config), load()
    state = BackupState(node)
    last, now = state.read(LAST).get("began"), time.time()
    hours = min(settings.hours, GAP_HOURS) if state.has_log_gap() else settings.hours
    if not is_due(last, hours, now) or state.is_retry_delayed():
        return {"made": None}
    reason = ineligibility_reason(node)
    is_overdue = last is not None and is_due(last, settings.hours + WRITER_FALLBACK_HOURS, now)
    if reason and not (is_overdue and reason == WRITER):
        return {"made": None, "why": reason}
    with _exclusively(state):
        # Another node may have finished a backup in the meantime.
        if state.read(LAST).get("began") != last:
            return {"made": None}
        # Checked under the lock, because another node's first backup is in the repository before it is recorded.
        if last is None and stored.read_contents(Repository(settings)).any:
            # A rebuilt environment's empty backup would be the newest, so a hurried restore would use it.
            state.failed(REBUILT_MESSAGE)
            return {"made": None, "why": REBUILT_MESSAGE}
        backup = make.create_backup(node, settings, "", f"backup@{node.name}", print_progress)
        try:
            make.prune(settings, Repository(settings), time.time(), state)
        except AgentError as error:
            # The backup itself succeeded, and the next one prunes again.
            print_progress(f"could not delete expired backups: {error}")
        return {"made": backup.id}


def run_log(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    node, settings = NodeConfig.from_mapping(config), load()
    Repository(settings).remove_stale_prune_lock()
    state = BackupState(node)
    if not state.read(LAST).get("id"):
        return {"why": "there is no backup yet to replay binary logs on"}
    reason = ineligibility_reason(node, during_changes=True)
    shipped = state.read(SHIPPED).get("at", 0.0)
    # If the other nodes are down, drained or missing logs, only the writer's node can upload.
    if reason and not (reason == WRITER and (time.time() - shipped > WRITER_UPLOAD_SECONDS or state.has_log_gap())):
        return {"why": reason}
    with state.try_lock(LOG) as acquired:
        if not acquired:
            return {"why": f"{state.lock_holder(LOG)} is already uploading"}
        return binary_logs.ship(node.name, Repository(settings), state)


def run_list(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """List the complete backups (oldest first), the damaged ones, and any running backup or problem."""
    contents = stored.read_contents(Repository(load()))
    messages: list[str] = []
    # After a total loss, the repository may exist before the shared volume does.
    with contextlib.suppress(NoAnswer):
        facts = collect(NodeConfig.from_mapping(config), Deadline(CHECK_SECONDS))
        notices = (*running_backup(facts, time.time()), *backup_problems(facts, time.time()))
        # The empty list already shows that there is no backup.
        messages = [item.reason for item in notices if item.problem != "none"]
    if contents.unread:
        messages.append(f"unreadable snapshots in the repository: {', '.join(item[:8] for item in contents.unread)}")
    return {"backups": [item.to_dict() for item in contents.backups], "damaged": contents.damaged, "told": messages}


def run_next(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Return the newest backup if it needs verification. The shared state is checked first, because it is faster."""
    state = BackupState(NodeConfig.from_mapping(config))
    verified_ids = {state.read(name).get("id") for name in (VERIFIED, VERIFICATION_FAILED)}
    if state.read(LAST).get("id") in verified_ids | {None}:
        return {"backup": None}
    backup = next_to_verify(stored.read_contents(Repository(load())).backups)
    return {"backup": backup.to_dict() if backup else None}


def run_record_verification(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Save a verification result in the repository, where it survives the loss of the nodes, then prune."""
    node, settings = NodeConfig.from_mapping(config), load()
    repository = Repository(settings)
    make.record_verification(node, repository, args.id, parse_verification(json.load(sys.stdin)))
    return {"pruned": make.prune(settings, repository, time.time(), BackupState(node))}


def run_prune(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    settings = load()
    return {
        "pruned": make.prune(settings, Repository(settings), time.time(), BackupState(NodeConfig.from_mapping(config)))
    }


def run_eligibility(_args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Report why this node cannot create a backup (``why`` is null if it can), and whether it has the writer."""
    node = NodeConfig.from_mapping(config)
    return {"why": ineligibility_reason(node), "writer": has_writer(node)}


def run_stop(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Stop the backup running on this node. Any node may start a new one later."""
    node = NodeConfig.from_mapping(config)
    stopped = _is_running_here(node)
    # systemd refuses to stop a unit that is not loaded, and a transient unit is unloaded when it exits.
    if units := list_units("--state=active,activating,deactivating", *UNITS):
        run_command(["systemctl", "stop", *units], STOP_SECONDS)
    if flags().get(FLAG):
        # The backup was killed before it could rejoin flow control.
        rejoin_flow_control()
    if stopped:
        state = BackupState(node)
        state.remove(RUNNING)
        state.remove(FAILED)
        if args.owner:
            state.failed(f"stopped by {args.owner}", STOPPED_PAUSE_SECONDS)
    return {"stopped": stopped}


def _is_running_here(node: NodeConfig) -> bool:
    """Return whether this node is running a backup. Uses the local flag if the shared volume is unavailable."""
    try:
        return BackupState(node).read(RUNNING).get("node") == node.name
    except AgentError:
        return flags().get(FLAG) is not None


def run_forget(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Delete backups and prune their data, which frees space in a full repository."""
    settings = load()
    if settings.append_only:
        raise AgentError("the repository is append-only (backup_append_only): delete backups on its host with restic")
    repository = Repository(settings)
    contents = stored.read_contents(repository)
    names = [name if name in contents.damaged else stored.find_in(contents, name).id for name in args.id]
    repository.forget(contents.of(names), prune=True)
    after = stored.read_contents(repository)
    with contextlib.suppress(AgentError, OSError):
        make.reconcile_state(BackupState(NodeConfig.from_mapping(config)), after, time.time())
    if remaining := [name for name in names if after.of([name])]:
        raise AgentError(f"could not delete {', '.join(remaining)} from the repository")
    return {"forgotten": args.id}


def run_dump(args: argparse.Namespace, _config: Config) -> NoReturn:
    """Stream one part of a backup to standard output, and exit with restic's exit code."""
    repository = Repository(load())
    backup = stored.find_backup(repository, args.id)
    if args.part == "database":
        repository.run_and_exit(["dump", backup.database.snapshot, f"/{STREAM}"])
    repository.run_and_exit(["dump", backup.files.snapshot, backup.files.root])


def run_load(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    repository = Repository(load())
    backup = restore.select_backup(repository, args.id, args.to)
    with restore.restored_server(
        NodeConfig.from_mapping(config), repository, backup, args.to, print_progress
    ) as server:
        rows = exchange.load_copy(server, args.database, args.table, args.into, print_progress)
    return {"backup": backup.id, "into": args.into, "rows": rows}


def run_exchange(args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    return exchange.exchange(args.database, args.restored, args.kept)


def run_prepare(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    repository = Repository(load())
    backup = restore.select_backup(repository, args.id, args.to)
    restore.prepare(NodeConfig.from_mapping(config), repository, backup, args.to, print_progress)
    return {"backup": backup.id}


def run_install(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    """Form a new cluster from the prepared data. MariaDB must be stopped on all other nodes."""
    kept = restore.install(args.id)
    restore.reset_backup_state(NodeConfig.from_mapping(config))
    return {"kept": kept}


def run_force_resync(_args: argparse.Namespace, _config: Config) -> dict[str, Any]:
    restore.force_state_transfer()
    return {"stopped": True}


def run_files(args: argparse.Namespace, config: Config) -> dict[str, Any]:
    repository = Repository(load())
    backup = restore.select_backup(repository, args.id, args.to)
    result = restore.restore_files(NodeConfig.from_mapping(config), repository, backup, args.path, args.into)
    return {"backup": backup.id, **result}
