# SPDX-License-Identifier: GPL-3.0-or-later
"""``drift``: record what each role has left on this node, and report what differs from it now.

The checks come from the collection's actions (docs/internals/ansible.md). A missing or unreadable record only makes the
next converge run every role.
"""

from __future__ import annotations

import argparse
import grp
import hashlib
import json
import pwd
import stat
import subprocess
import sys
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command

RECORD = Path("/var/lib/trivet/converged.json")
MANAGED_DIRECTORIES = ("/etc", "/usr/local", "/var/lib/trivet")
TIMEOUT_SECONDS = 20.0
SYNC_SECONDS = 240.0
PARALLEL_SCRIPTS = 4
UNIT_STATES = {
    "active": ("active", "reloading"),
    "inactive": ("inactive", "failed"),
    "enabled": ("enabled", "enabled-runtime", "static", "alias", "indirect", "generated"),
    "disabled": ("disabled", "masked", "masked-runtime", "linked", ""),
}
"""The values of ``ActiveState`` and ``UnitFileState`` that satisfy each kind of unit check."""

Check = dict[str, Any]
"""Has ``kind``, ``name`` and the expected values of that kind."""


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "drift", "compare this node with its last converge")
    add_command(commands, "check", run_check, "list each role's fingerprint and differences")
    add_command(commands, "record", run_record, "store the roles' checks from standard input, then check")
    forget = add_command(commands, "forget", run_forget, "remove roles from the record; by default, all")
    forget.add_argument("roles", nargs="*")


def run_check(_args: argparse.Namespace, _config: Config) -> Response:
    roles = _read()
    return _report(roles, _run_scripts(roles))


def run_record(_args: argparse.Namespace, _config: Config) -> Response:
    converged = json.load(sys.stdin)
    # Ansible does not sync, so a power failure soon after a converge would leave its new files empty.
    run_command(["sync", "--file-system", *MANAGED_DIRECTORIES], SYNC_SECONDS)
    roles = _read() | converged
    outputs = _run_scripts(roles)
    for check in _checks(converged, ["script"]):
        check["output"] = outputs[check["script"]]
    replace_file(RECORD, json.dumps(roles), PRIVATE, sync=False)
    return _report(roles, outputs)


def run_forget(args: argparse.Namespace, _config: Config) -> Response:
    roles = {name: role for name, role in _read().items() if args.roles and name not in args.roles}
    replace_file(RECORD, json.dumps(roles), PRIVATE, sync=False)
    return {"roles": sorted(roles)}


def configuration_state() -> Response:
    """Return each role's fingerprint and its changed files in /etc. Needs no service and no mount."""
    return {
        name: {
            "inputs": role["inputs"],
            "changed": [
                check["name"]
                for check in role["checks"]
                if check["kind"] == "file" and check["name"].startswith("/etc/") and not _path_holds(check)
            ],
        }
        for name, role in _read().items()
    }


def accept_rewritten(digests: Mapping[tuple[str, str], str]) -> None:
    """Record new contents of files. The keys are a path and its previous SHA-256, so earlier drift stays visible."""
    if roles := _read():
        for check in _checks(roles, ["file"]):
            check["sha256"] = digests.get((check["name"], check["sha256"]), check["sha256"])
        replace_file(RECORD, json.dumps(roles), PRIVATE, sync=False)


def _read() -> dict[str, Any]:
    with suppress(OSError, ValueError):
        if isinstance(roles := json.loads(RECORD.read_bytes()), dict):
            return roles
    return {}


def _checks(roles: dict[str, Any], kinds: Iterable[str]) -> list[Check]:
    return [check for role in roles.values() for check in role["checks"] if check["kind"] in kinds]


def _report(roles: dict[str, Any], outputs: dict[str, str | None]) -> Response:
    units = _unit_states(sorted({check["name"] for check in _checks(roles, UNIT_STATES)}))

    def holds(check: Check) -> bool:
        if check["kind"] == "script":
            return check["output"] is not None and check["output"] == outputs[check["script"]]
        if check["kind"] in UNIT_STATES:
            return any(state in UNIT_STATES[check["kind"]] for state in units[check["name"]])
        return _path_holds(check)

    return {
        name: {
            "inputs": role["inputs"],
            "drift": [[check["kind"], check["name"]] for check in role["checks"] if not holds(check)],
        }
        for name, role in roles.items()
    }


def _run_scripts(roles: dict[str, Any]) -> dict[str, str | None]:
    """Return a digest of each script's output, or None if it fails."""

    def digest(script: str) -> str | None:
        with suppress(subprocess.TimeoutExpired):
            result = subprocess.run(
                ["/bin/sh", "-c", script], stdin=subprocess.DEVNULL, capture_output=True, timeout=TIMEOUT_SECONDS
            )
            if result.returncode == 0:
                return hashlib.sha256(result.stdout).hexdigest()
        return None

    scripts = list({check["script"] for check in _checks(roles, ["script"])})
    with ThreadPoolExecutor(PARALLEL_SCRIPTS) as pool:
        return dict(zip(scripts, pool.map(digest, scripts), strict=True))


def _unit_states(units: list[str]) -> dict[str, list[str]]:
    if not units:
        return {}
    command = ["systemctl", "show", "--all", "--property=ActiveState,UnitFileState", "--", *units]
    blocks = run_command(command, TIMEOUT_SECONDS).stdout.strip().split("\n\n")
    states = ([line.partition("=")[2] for line in block.splitlines()] for block in blocks)
    return dict(zip(units, states, strict=True))


def _path_holds(check: Check) -> bool:
    try:
        return _path_matches(check)
    except (OSError, KeyError):
        return False


def _path_matches(check: Check) -> bool:
    path = Path(check["name"])
    match check["kind"]:
        case "absent":
            return not (path.is_symlink() or path.exists())
        case "present":
            return bool(path.lstat().st_size or check["empty"])
        case "link":
            return path.readlink() == Path(check["target"])
        case "directory":
            return path.is_dir() and _has_attributes(path, check)
        case "file":
            is_regular = stat.S_ISREG(path.lstat().st_mode)
            return (
                is_regular
                and _has_attributes(path, check)
                and hashlib.sha256(path.read_bytes()).hexdigest() == check["sha256"]
            )
    # A task without a check, or a kind from a later version.
    return False


def _has_attributes(path: Path, check: Check) -> bool:
    owner, group, status = check["owner"], check["group"], path.stat()
    uid = int(owner) if owner.isdigit() else pwd.getpwnam(owner).pw_uid
    gid = int(group) if group.isdigit() else grp.getgrnam(group).gr_gid
    return (status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode)) == (uid, gid, int(check["mode"], 8))
