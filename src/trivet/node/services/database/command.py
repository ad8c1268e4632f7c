# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent database``: inspect the local Galera member, stop it, and bootstrap a new primary component.

:mod:`trivet.node.services.database.election` decides which member may bootstrap.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import re
import socket
import time
from collections.abc import Iterator, Mapping
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from trivet.node.common import clients as client_loops
from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts, wait_until
from trivet.node.health.config import MARIADB_DIRECTORY, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.database import clients, weights
from trivet.node.services.database import collect as database
from trivet.node.services.database.election import MemberReport, elect, is_known_uuid, start_mode
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.database.stop import KILL_GRACE_SECONDS, STOP_POLL_SECONDS, STOP_SECONDS, prepare_stop
from trivet.node.services.host.collect import is_locked
from trivet.node.specs import database as contract

TIMEOUT_SECONDS = 5.0
REPORT_ATTEMPTS = 5
"""On a busy node systemd may not respond in time, for example while it reloads its units."""
RECOVER_SECONDS = 86400.0
"""Practically no limit: InnoDB applies its redo log first, and an interrupted recovery starts again."""
START_SECONDS = 900.0
REPLICATION_PORT = contract.REPLICATION_PORT.default
CONNECT_SECONDS = 1.0
POSITION_FILE = contract.POSITION_FILE.default
"""The last recovered position, with a fingerprint of the data files to detect a later server start."""
PROCESSES = Path("/proc")
SYSTEM_DATABASES = frozenset({"mysql", "sys", "performance_schema", "information_schema", "lost+found"})
_RECOVERED = re.compile(r"WSREP: Recovered position:\s*([0-9a-f-]{36}):(-?\d+)")
_NEW_CLUSTER = "_WSREP_NEW_CLUSTER"
_NEW_CLUSTER_FILES = (contract.NEW_CLUSTER_FILE.default, contract.OTHER_NEW_CLUSTER_FILE.default)
"""Some MariaDB versions keep the bootstrap flag in these files instead of the systemd environment."""
POLL_SECONDS = 0.05
WATCH_POLL_SECONDS = 0.5
CLOSE_POLL_SECONDS = 0.15
"""With faster polling, InnoDB would return a cached transaction list."""


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "database", "manage the local MariaDB")
    add_command(commands, "status", run_status, "print its status")
    add_command(commands, "report", run_report, "print its election report (read-only)")
    add_command(commands, "settle", run_settle, "stop a server that has no primary component and recover its position")
    add_command(commands, "prepare-stop", run_prepare_stop, "wait for a start in progress, or abort it")
    bootstrap = add_command(commands, "bootstrap", run_bootstrap, "form the primary component from this node's data")
    bootstrap.add_argument("--position", required=True, metavar="UUID:SEQNO", help="the elected position")
    election = add_command(
        commands, "elect", run_elect, "choose the member to bootstrap from the reports of all members"
    )
    election.add_argument("reports", type=json.loads, metavar="JSON", help="reports keyed by node name")
    applied = add_command(commands, "applied", run_applied, "wait until a commit has been applied on this node")
    applied.add_argument("seqno", type=int)
    add_seconds(applied, "--wait", "maximum time to wait")
    watch = add_command(
        commands, "clients", run_clients, "list proxied connections and those a switchover would interrupt"
    )
    add_seconds(watch, "--watch", "time to wait for them to end", default=0.0)
    close = add_command(commands, "close", run_close, "close idle connections that are not in a transaction")
    close.add_argument("--up-to", type=int, required=True, metavar="NUMBER", help="highest connection ID to close")
    add_seconds(close, "--wait", "time to wait for them to idle")
    weight = add_command(commands, "set-weight", run_set_weight, "change its Galera weight until it restarts")
    weight.add_argument("weight", type=int)
    keep = add_command(
        commands, "keep-primary", run_keep_primary, "restore the quorum if a member is lost during a weight change"
    )
    add_seconds(keep, "--watch", "time to watch")


def run_status(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return asdict(database.collect(NodeConfig.from_mapping(config), Deadline(TIMEOUT_SECONDS)))


def run_applied(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Wait until a commit is applied. Polls locally to save round trips, because writes are on hold meanwhile."""
    node = NodeConfig.from_mapping(config)
    for _ in attempts(args.wait, POLL_SECONDS):
        committed = database.collect(node, Deadline(TIMEOUT_SECONDS)).last_committed
        if committed >= args.seqno:
            break
    return {"last_committed": committed, "applied": committed >= args.seqno}


def run_clients(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """List the connections that stay open, and those never seen idle outside a transaction."""
    node = NodeConfig.from_mapping(config)
    try:
        return client_loops.summarize_connections(
            client_loops.watch(lambda: clients.list_connections(node), args.watch, WATCH_POLL_SECONDS)
        )
    except NoAnswer as error:
        raise AgentError(str(error)) from error


def run_close(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    node = NodeConfig.from_mapping(config)
    try:
        return client_loops.close(
            lambda: clients.list_connections(node), clients.close_connections, args.up_to, args.wait, CLOSE_POLL_SECONDS
        )
    except NoAnswer as error:
        raise AgentError(str(error)) from error


def run_set_weight(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    weights.set_weight(args.weight)
    return {"weight": args.weight}


def run_keep_primary(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"bootstrapped": weights.keep_primary(args.watch)}


def run_report(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    node = NodeConfig.from_mapping(config)
    for _ in range(REPORT_ATTEMPTS):
        try:
            return collect_report(node).to_dict()
        except NoAnswer as error:
            reason = str(error)
    raise AgentError(f"cannot read the state of MariaDB: {reason}")


def run_settle(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return settle(NodeConfig.from_mapping(config)).to_dict()


def run_prepare_stop(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"aborted": prepare_stop()}


def run_bootstrap(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return bootstrap(NodeConfig.from_mapping(config), args.position).to_dict()


def run_elect(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Run the election on the given reports and add the start mode for a converge. Has no side effects."""
    members = NodeConfig.from_mapping(config).members
    try:
        reports = {name: MemberReport.from_dict(item) for name, item in args.reports.items()}
    except (AttributeError, TypeError, ValueError) as error:
        raise AgentError(f"invalid member report: {error}") from error
    return {**asdict(elect(members, reports)), "formation": start_mode(members, reports)}


def collect_report(config: NodeConfig) -> MemberReport:
    """Collect this member's election report. Read-only."""
    return build_report(config.name, database.collect(config, Deadline(TIMEOUT_SECONDS)))


def build_report(node: str, facts: DatabaseFacts) -> MemberReport:
    recovering = facts.error is not None and is_recovering()
    saved_view = _read_saved_view()
    state = MemberReport(
        node=node,
        unit=facts.unit,
        process=is_server_running(),
        recovering=recovering,
        initializing=facts.unit == "activating" and not recovering and is_data_open(),
        answers=facts.error is None,
        component=facts.cluster_status if facts.wsrep else "",
        synced=facts.cluster_status == "Primary" and facts.ready and facts.state in ("Synced", "Donor/Desynced"),
        standalone=facts.error is None and not facts.wsrep,
        transfer=facts.transfer,
        safe_to_bootstrap=facts.safe_to_bootstrap,
        view_saved=bool(saved_view),
        view_size=saved_view.count(b"\nmember:"),
        databases=list_databases(MARIADB_DIRECTORY),
    )
    return _with_position(state, facts)


def _with_position(member_report: MemberReport, facts: DatabaseFacts) -> MemberReport:
    """Add the on-disk position to the report. It is only meaningful while the server is stopped."""
    saved = facts.saved_uuid if is_known_uuid(facts.saved_uuid) else ""
    if saved and facts.saved_seqno >= 0:
        return replace(member_report, uuid=saved, seqno=facts.saved_seqno, source="saved")
    recovered = recovered_position() if member_report.down else None
    if recovered is None:
        return replace(member_report, uuid=saved)
    uuid, seqno = recovered
    if saved and saved != uuid:
        return replace(member_report, uuid=saved, unreadable=f"grastate.dat has UUID {saved}, but InnoDB has {uuid}")
    if not is_known_uuid(uuid) or seqno < 0:
        return replace(member_report, uuid=saved, unreadable=f"InnoDB has no position ({uuid}:{seqno})")
    return replace(member_report, uuid=uuid, seqno=seqno, source="recovered")


def settle(config: NodeConfig) -> MemberReport:
    """Stop a server that is not in a primary component, and recover its position if it crashed.

    A crash recovery that is already running finishes first.

    Raises:
        AgentError: stopping the server is unsafe or failed, or InnoDB reported no position.
    """
    if not wait_until(lambda: not is_recovering(), RECOVER_SECONDS, STOP_POLL_SECONDS):
        raise AgentError(f"refusing to stop MariaDB on {config.name}: InnoDB's crash recovery is still running")
    state = collect_report(config)
    if state.primary:
        raise AgentError(f"refusing to stop MariaDB on {config.name}: it is in a primary component")
    if state.transfer is not None:
        raise AgentError(f"refusing to stop MariaDB on {config.name}: a state transfer is running ({state.transfer})")
    if not state.down:
        if state.unit == "active" and not state.answers:
            raise AgentError(f"{config.name}: MariaDB is running but not responding, so its cluster state is unknown")
        stop_server(config, may_kill=not state.answers)
        state = collect_report(config)
        if not state.down:
            raise AgentError(f"{config.name}: MariaDB is still running after systemctl stop ({state.unit})")
    if state.position is None and state.unreadable is None:
        recover_position()
        state = collect_report(config)
    return state


def stop_server(config: NodeConfig, *, may_kill: bool) -> None:
    """Stop the server, and kill it if it is stuck waiting for its cluster.

    MariaDB 10.11 waits forever for the members of its saved view and ignores SIGTERM until they appear. Killing it is
    safe: it has served no client since it started, and InnoDB's position survives.

    Args:
        may_kill: the server is not answering queries. One that is may need a long time to flush, and is never killed.
    """
    run_command(["systemctl", "stop", "--no-block", database.UNIT], TIMEOUT_SECONDS)
    started = time.monotonic()
    while is_server_running() and time.monotonic() - started < STOP_SECONDS:
        is_due = not is_data_open() or time.monotonic() - started > KILL_GRACE_SECONDS
        if may_kill and is_due and is_waiting_for_cluster(config):
            run_command(["systemctl", "kill", "--signal=KILL", database.UNIT], TIMEOUT_SECONDS)
            may_kill = False
        time.sleep(STOP_POLL_SECONDS)
    # Wait for the unit's cleanup. This returns immediately if no job is left.
    run_command(["systemctl", "stop", database.UNIT], STOP_SECONDS)


def is_waiting_for_cluster(config: NodeConfig) -> bool:
    """Return whether the server listens for its cluster but has not joined one. A stopping server does not listen."""
    if not is_listening(config.address):
        return False
    state = collect_report(config)
    return state.transfer is None and not state.answers


def recover_position() -> None:
    """Read the position of the last transaction from InnoDB and save it to POSITION_FILE."""
    argv = ["mariadbd", "--user=mysql", "--wsrep-recover", "--disable-log-error"]
    result = run_command(argv, RECOVER_SECONDS)
    positions = _RECOVERED.findall(result.stderr + result.stdout)
    if not positions:
        raise AgentError(
            f"{' '.join(argv)} reported no position: {(result.stderr.strip().splitlines() or ['no output'])[-1]}"
        )
    uuid, seqno = positions[-1]
    POSITION_FILE.parent.mkdir(parents=True, exist_ok=True)
    content = {"uuid": uuid, "seqno": int(seqno), "files": fingerprint(MARIADB_DIRECTORY)}
    POSITION_FILE.write_text(json.dumps(content), encoding="utf-8")


def recovered_position() -> tuple[str, int] | None:
    """Return the recovered UUID and seqno, or None if there are none or a server has run since."""
    try:
        content = json.loads(POSITION_FILE.read_text(encoding="utf-8"))
        if content["files"] != fingerprint(MARIADB_DIRECTORY):
            return None
        return str(content["uuid"]), int(content["seqno"])
    except (OSError, ValueError, KeyError, TypeError):
        return None


def fingerprint(directory: Path) -> list[list[int]]:
    """Return the inode, modification time and size of the files that every server start writes to."""
    statuses = ((directory / name).stat() for name in ("ibdata1", "ib_logfile0"))
    return [[status.st_ino, status.st_mtime_ns, status.st_size] for status in statuses]


def bootstrap(config: NodeConfig, position: str) -> MemberReport:
    """Form the primary component from this node's data.

    Raises:
        AgentError: the position has changed, MariaDB is running on any member, or it fails to start.
    """
    state = collect_report(config)
    if not state.down:
        raise AgentError(f"{config.name}: MariaDB is running; run `trivet-agent database settle` first")
    if state.position != position:
        raise AgentError(
            f"{config.name} is at {state.position or state.unreadable or 'an unknown position'}, not at {position}"
        )
    running = [member.name for member in config.members if member.name != config.name and is_listening(member.address)]
    if running:
        raise AgentError(f"MariaDB is running on {', '.join(running)}; run `trivet-agent database settle` there first")
    allow_bootstrap(MARIADB_DIRECTORY / "grastate.dat", state)
    try:
        run_command(["galera_new_cluster"], START_SECONDS)
    finally:
        # galera_new_cluster clears the flag unless it is interrupted. A stale flag would make the next start bootstrap.
        for path in _NEW_CLUSTER_FILES:
            path.unlink(missing_ok=True)
        run_command(["systemctl", "unset-environment", _NEW_CLUSTER], TIMEOUT_SECONDS)
    return collect_report(config)


def is_listening(address: str) -> bool:
    """Return whether the Galera port is open, which means the server is in a cluster or waiting for one."""
    try:
        with socket.create_connection((address, REPLICATION_PORT), CONNECT_SECONDS):
            return True
    except OSError:
        return False


def allow_bootstrap(path: Path, member_report: MemberReport) -> None:
    """Set ``safe_to_bootstrap``, so that Galera accepts the elected member even if it was not the last to leave."""
    try:
        text = path.read_text(encoding="utf-8", errors="replace")
        owner = path.stat()
    except FileNotFoundError:
        text, owner = "", path.parent.stat()
    flag = "safe_to_bootstrap: 1"
    if re.search(rf"^uuid:\s*{re.escape(member_report.uuid)}$", text, re.MULTILINE):
        changed, count = re.subn(r"^safe_to_bootstrap:.*$", flag, text, flags=re.MULTILINE)
        text = changed if count else f"{text.rstrip()}\n{flag}\n"
    else:
        # The file is corrupt or missing. The unit recovers the seqno from InnoDB before every start.
        text = f"# GALERA saved state\nversion: 2.1\nuuid:    {member_report.uuid}\nseqno:   -1\n{flag}\n"
    replace_file(path, text, 0o660, owner=(owner.st_uid, owner.st_gid))


def is_server_running() -> bool:
    """Return whether a server process exists, inside the systemd unit or not."""
    return any(_server_arguments())


def is_recovering() -> bool:
    """Return whether a process is recovering the position, as the unit does before every start."""
    return any(b"--wsrep-recover" in argv or b"--wsrep_recover" in argv for argv in _server_arguments())


def is_data_open() -> bool:
    """Return whether a server has started its storage engines. Aria is among the first, and locks this file."""
    return is_locked(MARIADB_DIRECTORY / "aria_log_control")


def _server_arguments() -> Iterator[list[bytes]]:
    for entry in PROCESSES.iterdir():
        if entry.name.isdigit():
            with contextlib.suppress(OSError):
                if (entry / "comm").read_text(encoding="ascii", errors="replace").strip() in ("mariadbd", "mysqld"):
                    yield (entry / "cmdline").read_bytes().split(b"\0")


def list_databases(directory: Path) -> tuple[str, ...]:
    try:
        names = {entry.name for entry in os.scandir(directory) if entry.is_dir()}
    except FileNotFoundError:
        return ()
    return tuple(sorted(name for name in names - SYSTEM_DATABASES if not name.startswith((".", "#"))))


def _read_saved_view() -> bytes:
    try:
        return (MARIADB_DIRECTORY / "gvwstate.dat").read_bytes()
    except FileNotFoundError:
        return b""
