# SPDX-License-Identifier: GPL-3.0-or-later
"""The router's maps: which host leads to which container, and which sleeps. The role ``grid`` wrote the rest of it."""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from trivet.branches.state import APPLICATION_NUMBER, INACTIVE, BranchEnvironment
from trivet.errors import GridError
from trivet.node.common.atomic import replace_file
from trivet.node.specs.gateway import HAPROXY_FILE, HAPROXY_SOCKET

FOLDER = Path("/etc/trivet/router")
AWAKE, ASLEEP = "hosts.map", "asleep.map"
SOCKET = HAPROXY_SOCKET.default
TABLE = "environments"
"""Of HAProxy: has an entry for each host that was asked for lately."""
SECONDS = 10.0
_VERSION = re.compile(r"New version created: (\d+)")
_KEY = re.compile(r"\bkey=(\S+)")
_LEFT = re.compile(r"\bkey=(\S+)(?:.*?\bexp=(\d+))?")
_EXPIRE = re.compile(r"^\s*stick-table type string .*\bexpire (\d+)m\b", re.MULTILINE)


def login(folder: Path = FOLDER) -> str | None:
    """The name and the password that the router asks for, as ``name:password``; None when it asks for none."""
    file = folder / "login"
    return file.read_text(encoding="utf-8") if file.is_file() else None


def maps_of(environments: Iterable[BranchEnvironment]) -> dict[str, dict[str, str]]:
    """What each map leads to, by host: the container's address, or the branch that sleeps."""
    maps: dict[str, dict[str, str]] = {AWAKE: {}, ASLEEP: {}}
    for item in environments:
        if item.state == INACTIVE:
            continue
        if item.asleep:
            maps[ASLEEP][item.host] = "asleep"
        else:
            maps[AWAKE][item.host] = item.address(APPLICATION_NUMBER)
    return maps


def lead(environments: Iterable[BranchEnvironment], folder: Path = FOLDER, control: Path = SOCKET) -> bool:
    """Have the router know the environments; whether anything changed. Nothing on a machine without a router.

    The files are for its next start; one that runs is told at once, and drops no connection.

    Raises:
        GridError: the router does not take it.
    """
    if not folder.is_dir():
        return False
    changed = False
    for name, entries in maps_of(environments).items():
        path = folder / name
        text = "".join(f"{host} {value}\n" for host, value in sorted(entries.items()))
        if path.exists() and path.read_text(encoding="utf-8") == text:
            continue
        replace_file(path, text)
        _tell(path, text, control)
        changed = True
    return changed


def asked_lately(control: Path = SOCKET) -> frozenset[str] | None:
    """The hosts that were asked for lately; None when the router does not say."""
    try:
        return frozenset(_KEY.findall(_said(control, [f"show table {TABLE}"])))
    except OSError:
        return None


def asked_ago(control: Path = SOCKET, configuration: Path = HAPROXY_FILE.default) -> dict[str, float]:
    """Seconds since hosts were asked for, of those that were lately; empty when the router does not say."""
    try:
        kept = _EXPIRE.search(configuration.read_text(encoding="utf-8"))
        said = _said(control, [f"show table {TABLE}"])
    except OSError:
        return {}
    whole = int(kept[1]) * 60.0 if kept else 0.0
    # The table tells in how many milliseconds it forgets a host.
    return {host: max(0.0, whole - int(left or whole * 1000) / 1000) for host, left in _LEFT.findall(said)}


def forget(host: str, control: Path = SOCKET) -> None:
    """Have nobody have asked for a host."""
    with suppress(OSError):
        _said(control, [f"clear table {TABLE} key {host}"])


def _tell(path: Path, text: str, control: Path) -> None:
    """Exchange a map of the running router as a whole (HAProxy, management guide, *prepare map*)."""
    try:
        said = _said(control, [f"prepare map {path}"])
    except OSError:
        # It does not run: it reads the file when it starts.
        return
    found = _VERSION.search(said)
    if found is None:
        raise GridError(f"the router does not take {path}: {said.strip()}", "systemctl restart haproxy")
    version = found[1]
    added = [f"add map @{version} {path} <<\n{text}"] if text else []
    for command in (*added, f"commit map @{version} {path}"):
        if problem := _said(control, [command]).strip():
            raise GridError(f"the router does not take {path}: {problem}", "systemctl restart haproxy")


def _said(control: Path, lines: Sequence[str]) -> str:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
        connection.settimeout(SECONDS)
        connection.connect(str(control))
        connection.sendall(("\n".join(lines) + "\n").encode())
        connection.shutdown(socket.SHUT_WR)
        answer = b""
        while chunk := connection.recv(65536):
            answer += chunk
    return answer.decode(errors="replace")
