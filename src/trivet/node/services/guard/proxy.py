# SPDX-License-Identifier: GPL-3.0-or-later
"""Load the rules into this machine's HAProxy, and read its counters."""

from __future__ import annotations

import hashlib
import re
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.services.guard import machine, maps, store
from trivet.node.services.guard.facts import MARKER, MARKER_QUERY, parse_marker
from trivet.node.services.guard.rule_set import MAINTENANCE
from trivet.node.services.proxy.haproxy import Runtime
from trivet.node.specs.guard import DIRECTORY

HEADER = "# Written by trivet-agent guard.\n"
"""A converge would replace an empty file."""
PAYLOAD_BYTES = 16_000
"""A command's payload must fit into one of HAProxy's buffers."""
_COUNTER = re.compile(r"key=(\S+) .*\bgpc0=(\d+) .*\bhttp_req_cnt=(\d+) .*\bgpc1=(\d+)")


@dataclass(frozen=True)
class Counts:
    """The requests that matched a rule. ``requests`` includes the payment attempts within the limit."""

    watched: int = 0
    refused: int = 0
    requests: int = 0


def map_path(name: str) -> Path:
    return DIRECTORY.default / f"{name}.map"


def apply(runtime: Runtime | None) -> None:
    """Write the map files, which HAProxy reads when it starts, and replace the maps of a running HAProxy.

    Raises:
        AgentError: HAProxy is not running, or rejects a map.
    """
    with store.locked():
        rule_set, local = store.load(), machine.describe()
        rules = rule_set.active(time.time())
        inputs = (rule_set.order, [(rule.id, rule.created) for rule in rules.values()], local, maps.render((), local))
        state = f"{rule_set.version}:{int(MAINTENANCE in rules and rules[MAINTENANCE].enforce)}"
        marker = f"{state}:{hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]}"
        has_files = f"{MARKER} {marker}\n" in _read(map_path("settings"))
        # A reload may have read the files while they changed, so only a marker from the runtime API counts.
        if has_files and (runtime is None or parse_marker(runtime.ask(MARKER_QUERY)) == f"{marker}:loaded"):
            return
        rendered = maps.render(rules.values(), local)
        rendered["settings"][MARKER] = marker
        for name, entries in rendered.items():
            if (text := HEADER + "".join(_lines(entries))) != _read(map_path(name)):
                replace_file(map_path(name), text, PRIVATE)
        if runtime:
            rendered["settings"][MARKER] = f"{marker}:loaded"
            for name, entries in rendered.items():
                _replace_map(runtime, map_path(name), entries)


def _read(path: Path) -> str:
    with suppress(FileNotFoundError):
        return path.read_text(encoding="utf-8")
    return ""


def _lines(entries: Mapping[str, str]) -> Iterator[str]:
    return (f"{key} {value}\n" for key, value in entries.items())


def _replace_map(runtime: Runtime, path: Path, entries: Mapping[str, str]) -> None:
    """Replace a map atomically (HAProxy's management guide, *prepare map*)."""
    response = runtime.ask(f"prepare map {path}")
    if not (version := re.search(r"New version created: (\d+)", response)):
        raise AgentError(f"HAProxy has no map {path}, so this machine needs a converge: {response.strip()}")
    payloads = [""]
    for line in _lines(entries):
        if len(payloads[-1]) + len(line) > PAYLOAD_BYTES:
            payloads.append("")
        payloads[-1] += line
    for payload in filter(None, payloads):
        if problem := runtime.ask(f"add map @{version[1]} {path} <<\n{payload}").strip():
            raise AgentError(f"HAProxy rejected an entry of {path}: {problem.splitlines()[0]}")
    runtime.tell(f"commit map @{version[1]} {path}")


def counts(runtime: Runtime, node_id: int) -> dict[str, Counts]:
    """Return a node's counters by rule. Every node also has the others'. An edge has the ID 0."""
    matches = _COUNTER.findall(runtime.ask(f"show table guard_rules_{node_id}"))
    return {rule: Counts(int(watched), int(refused), int(requests)) for rule, watched, requests, refused in matches}
