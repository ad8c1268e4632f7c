# SPDX-License-Identifier: GPL-3.0-or-later
"""Read logs from all nodes in parallel."""

from __future__ import annotations

import json
import subprocess
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import asdict, replace
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.application import AGENT
from trivet.machines.app_access.streams import ErrorOutput
from trivet.machines.remote import Nodes, node_command
from trivet.model import Environment, Node
from trivet.node.services.application.log_entries import Query, timestamp_of

Record = dict[str, Any]
"""A line of ``trivet-agent logs --query``. An ``error`` without ``log`` concerns the whole node."""
Listing = dict[str, list[str]]
"""A node's ``logs``, and those that are ``shared``. An agent without the second key has no ``--query`` either."""


def log_names(environment: Environment) -> tuple[str, ...]:
    """Return the names of the logs available on any reachable node."""
    return _names(_list_logs(environment, environment.machines)[0].values())


def _names(listings: Iterable[Listing]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(name for listing in listings for name in listing["logs"]))


def _list_logs(environment: Environment, targets: Sequence[Node]) -> tuple[dict[str, Listing], dict[str, str]]:
    """Return the listings of the reachable nodes and the errors of the others, by node name."""
    with Nodes(environment) as nodes:
        results = nodes.in_parallel(lambda node: nodes.run_agent(node, ("logs",)), targets)
        listings = {result.node: nodes.parse_response(result, ("logs",)) for result in results if result.reached}
    if not listings:
        raise RemoteError(f"no node of {environment.name} is reachable", f"trivet status {environment.label}")
    return listings, {result.node: result.reason for result in results if not result.reached}


def stream_logs(environment: Environment, query: Query, node: str, on_record: Callable[[str, Record], None]) -> None:
    """Read logs from one node, or from all nodes if ``node`` is empty. A shared log is read on one node only.

    Args:
        on_record: Called with a node's name and a record, never concurrently. An exception stops all reading.
    """
    targets = (environment.node(node),) if node else environment.machines
    listings, unreachable = _list_logs(environment, environment.machines)
    known = _names(listings.values())
    if unknown := [name for name in query.names if name not in known]:
        raise InputError(f"{environment.name} has no log {unknown[0]}; it has {', '.join(known)}")
    owners = {
        name: target.name for target in reversed(targets) for name in listings.get(target.name, {}).get("shared", ())
    }
    requests: list[tuple[Node, Query, bool]] = []
    for target in targets:
        names = [name for name in query.names if owners.get(name, target.name) == target.name]
        if target.name in unreachable:
            if names:
                on_record(target.name, {"error": unreachable[target.name]})
            continue
        has_query = "shared" in listings[target.name]
        # A query also follows a log that the node creates later.
        available = names if query.follow and has_query else listings[target.name]["logs"]
        if node and (missing := [name for name in names if name not in available]):
            on_record(target.name, {"error": f"this node has no log {', '.join(missing)}: omit --node"})
        names = [name for name in names if name in available]
        is_simple = len(names) == 1 and query.since is None and not query.grep
        if names and (has_query or is_simple):
            is_plain = is_simple and not (query.follow and has_query)
            requests.append((target, replace(query, names=names), is_plain))
        elif names:
            update = f"trivet {'redeploy' if target.door else 'converge'} {environment.label}"
            on_record(target.name, {"error": f"its agent is too old for --since, --grep or several logs: run {update}"})
    if requests:
        _read_in_parallel(requests, on_record)


def _read_in_parallel(requests: Sequence[tuple[Node, Query, bool]], on_record: Callable[[str, Record], None]) -> None:
    lock, stopped = threading.Lock(), threading.Event()
    processes: list[subprocess.Popen[bytes]] = []

    def deliver(target: Node, record: Record) -> None:
        with lock:
            if stopped.is_set():
                return
            try:
                on_record(target.name, record)
            except BaseException:
                stopped.set()
                raise

    def read(target: Node, query: Query, is_plain: bool) -> None:
        # The pool does not wait for a thread whose start was interrupted.
        if stopped.is_set():
            return
        plain = [query.names[0], "--lines", str(query.lines), *(["--follow"] if query.follow else [])]
        argv = [AGENT, "logs", *(plain if is_plain else [f"--query={json.dumps(asdict(query))}"])]
        command = node_command(target, argv, terminal=False).read
        with ErrorOutput() as stderr, command.running(stdout=subprocess.PIPE, stderr=stderr.stream) as process:
            assert process.stdout is not None
            processes.append(process)
            has_failed = False
            try:
                if stopped.is_set():
                    process.terminate()
                lines = process.stdout
                for record in _plain_records(query.names[0], lines) if is_plain else _query_records(lines):
                    has_failed = "error" in record and "log" not in record
                    deliver(target, record)
            except BaseException:
                process.terminate()
                raise
            if (problem := stderr.problem(process.wait())) and not has_failed:
                deliver(target, {"error": problem})

    with ThreadPoolExecutor(max_workers=len(requests)) as pool:
        try:
            for future in as_completed([pool.submit(read, *request) for request in requests]):
                future.result()
        finally:
            stopped.set()
            for process in processes:
                process.terminate()


def _query_records(lines: Iterable[bytes]) -> Iterator[Record]:
    # A lost connection can end in the middle of a line. The exit code reports that.
    return (json.loads(line) for line in lines if line.endswith(b"\n"))


def _plain_records(name: str, lines: Iterable[bytes]) -> Iterator[Record]:
    at = None
    for line in lines:
        text = line.decode(errors="replace").rstrip("\n")
        at = timestamp_of(text) or at
        yield {"log": name, "time": at, "text": text}
