# SPDX-License-Identifier: GPL-3.0-or-later
"""Maintain the router's HAProxy maps of running and paused environments. The ``grid`` role configures the rest."""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from trivet.branches.state import APPLICATION_NUMBER, INACTIVE, BranchEnvironment
from trivet.errors import GridError
from trivet.node.common.atomic import replace_file
from trivet.node.specs.gateway import HAPROXY_FILE, HAPROXY_SOCKET

FOLDER = Path("/etc/trivet/router")
RUNNING_MAP, PAUSED_MAP = "hosts.map", "asleep.map"
SOCKET = HAPROXY_SOCKET.default
TABLE = "environments"
"""The HAProxy stick table, with an entry for each recently requested host."""
TIMEOUT_SECONDS = 10.0
_VERSION = re.compile(r"New version created: (\d+)")
_KEY = re.compile(r"\bkey=(\S+)")
_KEY_AND_EXPIRY = re.compile(r"\bkey=(\S+)(?:.*?\bexp=(\d+))?")
_EXPIRE = re.compile(r"^\s*stick-table type string .*\bexpire (\d+)m\b", re.MULTILINE)


def login() -> str | None:
    """Return the router's HTTP credentials as ``name:password``, or None if it requires none."""
    file = FOLDER / "login"
    return file.read_text(encoding="utf-8") if file.is_file() else None


def maps_of(environments: Iterable[BranchEnvironment]) -> dict[str, dict[str, str]]:
    """Return the entries of each map by host: the container's address, or a marker for a paused environment."""
    maps: dict[str, dict[str, str]] = {RUNNING_MAP: {}, PAUSED_MAP: {}}
    for item in environments:
        if item.state == INACTIVE:
            continue
        if item.asleep:
            maps[PAUSED_MAP][item.host] = "asleep"
        else:
            maps[RUNNING_MAP][item.host] = item.address(APPLICATION_NUMBER)
    return maps


def update_maps(environments: Iterable[BranchEnvironment], folder: Path = FOLDER, control: Path = SOCKET) -> bool:
    """Update the router's maps, and return whether they changed. Do nothing on a machine without a router.

    The files are read at the next start. A running router is updated through its socket, without dropping connections.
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
        _replace_map(path, text, control)
        changed = True
    return changed


def asked_lately(control: Path = SOCKET) -> frozenset[str] | None:
    """Return the recently requested hosts, or None if the router does not respond."""
    try:
        return frozenset(_KEY.findall(_send(control, f"show table {TABLE}")))
    except OSError:
        return None


def asked_ago(control: Path = SOCKET, configuration: Path = HAPROXY_FILE.default) -> dict[str, float]:
    """Return the seconds since each host's last request, or an empty dict if the router does not respond."""
    try:
        expiry = _EXPIRE.search(configuration.read_text(encoding="utf-8"))
        table = _send(control, f"show table {TABLE}")
    except OSError:
        return {}
    expiry_seconds = int(expiry[1]) * 60.0 if expiry else 0.0
    # The table reports the milliseconds until each entry expires.
    return {
        host: max(0.0, expiry_seconds - int(left or expiry_seconds * 1000) / 1000)
        for host, left in _KEY_AND_EXPIRY.findall(table)
    }


def forget(host: str) -> None:
    """Remove a host from the table of recent requests."""
    with suppress(OSError):
        _send(SOCKET, f"clear table {TABLE} key {host}")


def _replace_map(path: Path, text: str, control: Path) -> None:
    """Replace a map atomically in the running router (see *prepare map* in HAProxy's management guide)."""
    try:
        response = _send(control, f"prepare map {path}")
    except OSError:
        # The router is not running, and will read the file when it starts.
        return
    match = _VERSION.search(response)
    if match is None:
        raise GridError(f"the router rejected {path}: {response.strip()}", "systemctl restart haproxy")
    version = match[1]
    added = [f"add map @{version} {path} <<\n{text}"] if text else []
    for command in (*added, f"commit map @{version} {path}"):
        if problem := _send(control, command).strip():
            raise GridError(f"the router rejected {path}: {problem}", "systemctl restart haproxy")


def _send(control: Path, command: str) -> str:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
        connection.settimeout(TIMEOUT_SECONDS)
        connection.connect(str(control))
        connection.sendall(f"{command}\n".encode())
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as response:
            return response.read().decode(errors="replace")
