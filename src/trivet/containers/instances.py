# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, start, resize, stop and remove the Incus instances of nodes."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from trivet.containers.exec import exec_argv
from trivet.containers.machine import POOL, POOL_FOLDER
from trivet.containers.shell import run, run_unchecked, succeeds
from trivet.containers.state import GridNode, GridState
from trivet.errors import GridError
from trivet.model.size import Size
from trivet.node.common.wait import attempts, wait_until

START_SECONDS = 60
STOP_SECONDS = 180
UNREADABLE_SECONDS = 3
"""How long to wait for an instance that Incus lists without its config, as it does for about a second in a stop."""
FILE_SYSTEM_SIZE = "30GiB"
"""Maximum size; the backing file is sparse."""
VOLUME = "data"
GRID_KEY = "user.trivet.lab"
"""Instance configuration key that holds the name of its grid or lab."""


@dataclass(frozen=True, slots=True)
class Instance:
    """The status of a node's Incus instance.

    Attributes:
        state: Incus status, such as ``Running`` or ``Stopped``.
        grid: Name of the grid that it belongs to.
        made: Whether its creation completed.
        cpu_allowance: Its CPU share under contention, as a percentage of the default.
    """

    name: str
    state: str
    cpus: int
    memory_mib: int
    grid: str
    made: bool
    cpu_allowance: str = "100%"


def list_instances() -> dict[str, Instance]:
    """Return the instances of all grids on this machine, by name."""
    for _ in attempts(UNREADABLE_SECONDS, 0.2):
        rows: list[dict[str, Any]] = json.loads(run(["incus", "list", "--format", "json"]))
        if not any(row["status"] == "Error" and not row.get("config") for row in rows):
            break
    instances = {}
    for row in rows:
        # An instance that another process is still creating has no config yet.
        config = row.get("config") or {}
        if GRID_KEY not in config:
            continue
        instances[row["name"]] = Instance(
            row["name"],
            row["status"],
            _parse_cpus(config.get("limits.cpu", "")),
            _parse_mib(config.get("limits.memory", "")),
            config[GRID_KEY],
            config.get("user.trivet.made") == "true",
            config.get("limits.cpu.allowance", "100%"),
        )
    return instances


def _parse_cpus(limit: str) -> int:
    """Return the number of CPUs in an Incus limit, which a user may have set to ``2`` or ``0-1,3``."""
    if limit.isdecimal():
        return int(limit)
    return sum(int(last or first) - int(first) + 1 for first, last in re.findall(r"(\d+)(?:-(\d+))?", limit))


def _parse_mib(limit: str) -> int:
    """Convert an Incus memory limit in any unit to MiB; 0 for a percentage."""
    match = re.fullmatch(r"(\d+)(?:([kKMGT])(i?))?B?", limit)
    if match is None:
        return 0
    return int(int(match[1]) * (1024 if match[3] else 1000) ** " KMGT".index((match[2] or " ").upper()) // 2**20)


def create(state: GridState, node: GridNode, image: str, size: Size, files: Mapping[str, str]) -> None:
    """Create a stopped node with its limits, host name, address, SSH key and extra ``files`` (text by path)."""
    run(
        [
            "incus", "init", image, node.name, "--storage", POOL, "--network", state.bridge,
            # GlusterFS' FUSE mounts and systemd's own sandboxing need both.
            "--config", "security.privileged=true",
            "--config", "security.nesting=true",
            # After a host crash, nodes start when their grid is brought up, not with the daemon.
            "--config", "boot.autostart=false",
            "--config", f"limits.cpu={size.cpus}",
            "--config", f"limits.memory={size.memory_mib}MiB",
            "--config", f"{GRID_KEY}={state.name}",
        ],
        timeout=300,
    )  # fmt: skip
    run(["incus", "config", "device", "add", node.name, "fuse", "unix-char", "path=/dev/fuse"])
    _push(node.name, "/etc/hostname", f"{node.name}\n")
    _push(node.name, "/etc/network/interfaces", _interfaces(state, node))
    _push(node.name, "/etc/hosts", _hosts(state, node))
    for path, text in files.items():
        _push(node.name, path, text)
    public_key = state.ssh_key.with_suffix(".pub").read_text(encoding="utf-8")
    _push(node.name, "/root/.ssh/authorized_keys", public_key, mode="0600")
    # A stale ARP entry for the address's previous owner would make the node unreachable for seconds.
    run(["ip", "neigh", "flush", "to", node.address, "dev", state.bridge])
    run(["incus", "config", "set", node.name, "user.trivet.made=true"])


def _interfaces(state: GridState, node: GridNode) -> str:
    return (
        "auto lo\niface lo inet loopback\n\n"
        f"auto eth0\niface eth0 inet static\n  address {node.address}/24\n  gateway {state.host_address}\n"
    )


def _hosts(state: GridState, this_node: GridNode) -> str:
    listed_nodes = dict.fromkeys([*state.nodes, this_node])
    lines = ["127.0.0.1 localhost", *(f"{node.address} {node.name}" for node in listed_nodes)]
    return "\n".join(lines) + "\n"


def _push(instance: str, path: str, text: str, mode: str = "0644") -> None:
    run(
        ["incus", "file", "push", "-q", "-p", "--uid", "0", "--gid", "0", "--mode", mode, "-", f"{instance}{path}"],
        stdin=text,
    )


def enable_nested_lxcfs(name: str) -> None:
    """Create /var/lib/lxcfs in an instance, so that after its next start nested containers can use the host's lxcfs.

    The ``lxc.mount.hook`` of lxcfs mounts it at start only if the directory exists; the package creates it too late.
    """
    run(["incus", "file", "create", "--type", "directory", f"{name}/var/lib/lxcfs"])


def attach_file_system(name: str) -> None:
    """Give a stopped instance a separate file system for its containers, like a real second machine.

    Btrfs finds previously received snapshots by UUID. On a shared file system it may find another instance's copy and
    reject it.
    """
    remove_file_system(name)
    run(["incus", "storage", "create", name, "btrfs", f"size={FILE_SYSTEM_SIZE}"], timeout=300)
    run(["incus", "storage", "volume", "create", name, VOLUME])
    run(["incus", "storage", "volume", "attach", name, VOLUME, name, str(POOL_FOLDER.parent)])


def remove_file_system(name: str) -> None:
    if succeeds(["incus", "storage", "show", name]):
        run_unchecked(["incus", "storage", "volume", "delete", name, VOLUME])
        run(["incus", "storage", "delete", name])


def start(name: str) -> None:
    """Start a node and wait for its SSH server; raise GridError on timeout."""
    if list_instances()[name].state != "Running":
        run(["incus", "start", name], timeout=120)
    # The base image has no host keys; generate them on first start.
    script = (
        "ls /etc/ssh/ssh_host_ed25519_key >/dev/null 2>&1 || ssh-keygen -A >/dev/null; "
        "systemctl start ssh; systemctl is-active -q ssh"
    )
    if not wait_until(lambda: succeeds(exec_argv(name, ["sh", "-c", script]), timeout=30), START_SECONDS, 0.3):
        raise GridError(f"SSH on {name} did not start within {START_SECONDS} s", f"incus exec {name} -- journalctl -b")


def host_key(name: str) -> str:
    """Return a node's public SSH host key, read through Incus so that it cannot be intercepted."""
    fields = run(exec_argv(name, ["cat", "/etc/ssh/ssh_host_ed25519_key.pub"])).split()
    return " ".join(fields[:2])


def stop(name: str, *, force: bool = False) -> None:
    """Stop a node; ``force`` kills its processes.

    Waits for a stop that is already in progress, which continues in the daemon even if its caller was killed.
    """
    command = ["incus", "stop", name] + (["--force"] if force else ["--timeout", str(STOP_SECONDS)])
    for _ in attempts(STOP_SECONDS, 1):
        if list_instances()[name].state == "Stopped":
            return
        result = run_unchecked(command, timeout=STOP_SECONDS + 30)
        if result.returncode == 0:
            return
        if "busy" not in result.stderr:
            break
    raise GridError(f"cannot stop {name}: {result.stderr.strip()}", f"incus info --show-log {name}")


def resize(name: str, size: Size) -> None:
    """Set a node's limits; takes effect at once."""
    run(["incus", "config", "set", name, f"limits.cpu={size.cpus}", f"limits.memory={size.memory_mib}MiB"])


def set_cpu_allowance(name: str, percent: int) -> None:
    """Set a node's CPU share under contention, as a percentage of the default; takes effect immediately."""
    run(["incus", "config", "set", name, f"limits.cpu.allowance={percent}%"])


def delete(name: str, *, own_session: bool = False) -> None:
    """Remove an instance if it exists, even if it is running."""
    if succeeds(["incus", "info", name], own_session=own_session):
        run(["incus", "delete", "--force", name], own_session=own_session)
