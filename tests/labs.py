# SPDX-License-Identifier: GPL-3.0-or-later
"""Converged labs for tests whose subject is not the first converge.

The first test that needs a lab converges it and takes a snapshot. Later pieces start from that snapshot, so none sees
what another has changed. A snapshot is valid for one day, while the product is unchanged.
"""

from __future__ import annotations

import hashlib
import json
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tests.failures.commands import healthy, incus, on, trivet
from trivet.containers import instances, machine
from trivet.containers.locks import locked
from trivet.containers.state import FILE, taken_indices
from trivet.machines.lab import LabState, grid_of
from trivet.paths import collection_root, labs_directory

SHARED = "shared"
"""Three nodes like production. Parts that need no other lab share its snapshot."""
PRODUCT = ("demo", "inventories", "meta", "playbooks", "plugins", "roles", "src", "tests/features/lab.py")
SNAPSHOTS = machine.CACHE_DIRECTORY / "test-snapshots"
PREFIX = "test-snapshot-"
VALID_SECONDS = 24 * 3600
HEALTHY_SECONDS = 600


def wait_until_healthy(name: str) -> float:
    """Return the seconds that it took."""
    began = time.monotonic()
    while not healthy(name):
        if time.monotonic() - began > HEALTHY_SECONDS:
            status = subprocess.run(["trivet", "status", name, "--fresh"], capture_output=True, text=True, timeout=120)
            raise AssertionError(f"{name} was not healthy after {HEALTHY_SECONDS} s:\n{status.stdout}{status.stderr}")
        time.sleep(3)
    return time.monotonic() - began


def converged(
    name: str = SHARED,
    *options: str,
    configure: Callable[[LabState], object] = lambda lab: None,
    fill: Callable[[LabState], object] = lambda lab: None,
) -> LabState:
    """A healthy lab like production. One that TRIVET_KEEP_LABS has kept is converged again.

    Args:
        options: For ``trivet lab up``.
        configure: Runs when the machines are up, and before any converge. It writes settings and starts servers.
        fill: Runs after the first converge. The snapshot includes what it does.
    """
    is_kept = (labs_directory() / name).is_dir()
    key = [product_digest(), *options]
    is_restored = not is_kept and restore(name, key)
    trivet("lab", "up", name, "--like", "production", *options, timeout=1800)
    configure(lab := LabState.load(name))
    if not is_restored:
        trivet("converge", name, timeout=1800)
    wait_until_healthy(name)
    if not is_kept and not is_restored:
        fill(lab)
        save(lab, key)
        wait_until_healthy(name)
    return lab


def product_digest() -> str:
    """A digest of the product's files, committed or not."""
    root, digest = collection_root(), hashlib.sha256()
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *PRODUCT]
    for name in sorted(subprocess.check_output(command, cwd=root, text=True).split("\0")):
        if (file := root / name).is_file():
            digest.update(name.encode() + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()


def key_of(name: str) -> list[str]:
    """The key of a lab's snapshot; empty if there is none, or it has expired."""
    file = SNAPSHOTS / name / "key"
    return json.loads(file.read_text()) if file.exists() and time.time() - file.stat().st_mtime < VALID_SECONDS else []


def copies_of(name: str) -> list[str]:
    return incus("list", f"^{PREFIX}{name}-", "--format=csv", "--columns=n").split()


@contextmanager
def bricks_suspended(lab: LabState) -> Iterator[None]:
    """Suspend the GlusterFS bricks, so that they are copied at one point in time.

    Bricks from different times never heal: they differ, but record no pending change. ``incus pause`` cannot be used,
    because it hangs while a process waits for the volume.
    """
    try:
        for node in lab.nodes:
            on(node.name, "pkill -STOP --exact glusterfsd")
        yield
    finally:
        for node in lab.nodes:
            on(node.name, "pkill -CONT --exact glusterfsd")


def save(lab: LabState, key: list[str]) -> None:
    """Take a snapshot of the disks and the folder of a running lab. Remove the snapshots that are no longer valid."""
    with locked(SNAPSHOTS.with_suffix(".lock")):
        for folder in SNAPSHOTS.glob("*"):
            if folder.name == lab.name or key_of(folder.name)[:1] != key[:1]:
                (folder / "key").unlink(missing_ok=True)
                for copy in copies_of(folder.name):
                    instances.delete(copy)
                shutil.rmtree(folder)
        (folder := SNAPSHOTS / lab.name).mkdir(parents=True)
        machines = [name for name, instance in instances.list_instances().items() if instance.grid == lab.name]
        with bricks_suspended(lab):
            for name in machines:
                incus("copy", name, PREFIX + name, "--stateless")
        for name in machines:
            # `lab down` would delete the copy, and could not delete a network that it uses.
            incus("config", "unset", PREFIX + name, instances.GRID_KEY)
            incus("config", "device", "remove", PREFIX + name, "eth0")
        shutil.copytree(lab.directory, folder / "lab")
        (folder / "key").write_text(json.dumps(key))


def restore(name: str, key: list[str]) -> bool:
    """Recreate a lab from its snapshot, with its machines stopped. Return False if there is no valid snapshot."""
    machine.prepare(print, ())
    with locked(SNAPSHOTS.with_suffix(".lock")):
        if key_of(name) != key or not (copies := copies_of(name)):
            return False
        # The machines know their addresses, so the lab needs the same subnet again.
        if json.loads((SNAPSHOTS / name / "lab" / FILE).read_text())["index"] in taken_indices().values():
            return False
        shutil.copytree(SNAPSHOTS / name / "lab", labs_directory() / name)
        lab = LabState.load(name)
        grid_of(lab).ensure_network()
        for copy in copies:
            instance = copy.removeprefix(PREFIX)
            incus("copy", copy, instance, f"--config={instances.GRID_KEY}={name}")
            incus("config", "device", "add", instance, "eth0", "nic", f"network={lab.bridge}", "name=eth0")
    return True
