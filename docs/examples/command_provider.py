#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""An example program for ``trivet_provider: command``. It implements every action, with files in $MACHINES as machines.

Replace `load` and `save` with calls to your hypervisor. Trivet's tests run this program unchanged.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

FOLDER = Path(os.environ.get("MACHINES", "/var/lib/machines-as-files"))


def main() -> int:
    request = json.load(sys.stdin)
    action, node = request["verb"], request["node"]
    with exclusive_lock():
        machine = load(node)
        if machine is None and action not in ("create", "check-create", "delete"):
            print(f"there is no machine {node} in {FOLDER}", file=sys.stderr)
            return 1
        if action == "create":
            # A replaced node must keep its address, because the other nodes are configured with it.
            machine = machine or {"address": request["address"] or free_address(), "size": request["size"]}
            save(node, machine | {"runs": True})
            print(json.dumps({"address": machine["address"]}))
        elif action == "check-create":
            if request["address"] in addresses(exclude=node):
                print(f"{request['address']} is the address of another machine", file=sys.stderr)
                return 1
        elif action == "delete":
            (FOLDER / f"{node}.json").unlink(missing_ok=True)
        elif action == "stop":
            print(json.dumps({"progress": f"shutting {node} down"}), flush=True)
            save(node, machine | {"runs": False})
        elif action == "resize":
            if machine["runs"] and machine["size"] != request["size"]:
                print(f"{node} runs; stop it first", file=sys.stderr)
                return 1
            save(node, machine | {"size": request["size"]})
        elif action == "start":
            save(node, machine | {"runs": True})
        elif action != "check":
            print(f"unknown action {action}", file=sys.stderr)
            return 64
    return 0


def load(node: str) -> Any:
    """Return the machine, or None if it does not exist."""
    path = FOLDER / f"{node}.json"
    return json.loads(path.read_text()) if path.exists() else None


def save(node: str, machine: dict[str, Any]) -> None:
    """Write the machine atomically, so that a killed call leaves either the old or the new state."""
    staged = FOLDER / f"{node}.json.new"
    staged.write_text(json.dumps(machine))
    staged.replace(FOLDER / f"{node}.json")


def free_address() -> str:
    """Return the first unused address from 192.0.2.100 upwards."""
    taken = addresses()
    return next(address for address in (f"192.0.2.{number}" for number in range(100, 200)) if address not in taken)


def addresses(exclude: str = "") -> set[str]:
    """Return the addresses of all machines except the one named ``exclude``."""
    return {json.loads(path.read_text())["address"] for path in FOLDER.glob("*.json") if path.stem != exclude}


@contextlib.contextmanager
def exclusive_lock() -> Iterator[None]:
    """Serialize calls: if Trivet is killed, its call keeps running, and a retry must wait for it."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    with (FOLDER / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


if __name__ == "__main__":
    sys.exit(main())
