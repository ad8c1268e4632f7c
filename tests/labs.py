# SPDX-License-Identifier: GPL-3.0-or-later
"""Converged labs for tests whose subject is not the first converge.

The first test that needs a lab converges it and takes a snapshot. Later pieces start from that snapshot, so none sees
what another has changed. Only the latest snapshot is kept. It is valid for one day, while the product is unchanged.
"""

from __future__ import annotations

import hashlib
import json
import shutil
import subprocess
import time
from collections.abc import Mapping

from tests.failures.commands import healthy, incus, trivet
from trivet.containers import instances, machine
from trivet.containers.locks import locked
from trivet.containers.state import free_index, taken_indices
from trivet.machines.lab import LabState, grid_of
from trivet.paths import collection_root, labs_directory

SHARED = "shared"
"""Three nodes like production. Parts that need no other lab share its snapshot."""
PRODUCT = ("demo", "inventories", "meta", "playbooks", "plugins", "roles", "src")
SNAPSHOT = machine.CACHE_DIRECTORY / "test-snapshot"
PREFIX = "test-snapshot-"
VALID_SECONDS = 24 * 3600
HEALTHY_SECONDS = 600


def wait_until_healthy(name: str) -> float:
    """Return the seconds that it took."""
    began = time.monotonic()
    while not healthy(name):
        assert time.monotonic() - began < HEALTHY_SECONDS, f"{name} is not healthy: trivet status {name}"
        time.sleep(3)
    return time.monotonic() - began


def converged(name: str = SHARED, *options: str, settings: Mapping[str, str] = {}) -> LabState:
    """A healthy lab like production. One that TRIVET_KEEP_LABS has kept is converged again.

    Args:
        options: For ``trivet lab up``.
        settings: The text of files in ``group_vars/all``, by name.
    """
    is_kept = (labs_directory() / name).is_dir()
    # The machines know their addresses, so the lab must get the same subnet again.
    key = snapshot_key(name, options, settings, free_index(set(taken_indices().values())))
    is_restored = not is_kept and restore(name, key)
    trivet("lab", "up", name, "--like", "production", *options, timeout=1800)
    lab = LabState.load(name)
    if not is_restored:
        for file, text in settings.items():
            (lab.inventory / "group_vars/all" / file).write_text(text)
        trivet("converge", name, timeout=1800)
    wait_until_healthy(name)
    if not is_kept and not is_restored:
        save(lab, key)
    return lab


def snapshot_key(*arguments: object) -> str:
    """A digest of the arguments and of the product's files, committed or not."""
    root, digest = collection_root(), hashlib.sha256(json.dumps(arguments).encode())
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *PRODUCT]
    for name in sorted(subprocess.check_output(command, cwd=root, text=True).split("\0")):
        if (file := root / name).is_file():
            digest.update(name.encode() + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()


def save(lab: LabState, key: str) -> None:
    """Replace the snapshot by the disks and the folder of a running lab."""
    with locked(SNAPSHOT.with_suffix(".lock")):
        shutil.rmtree(SNAPSHOT, ignore_errors=True)
        for name in incus("list", f"^{PREFIX}", "--format=csv", "--columns=n").split():
            instances.delete(name)
        for name, instance in instances.listed().items():
            if instance.grid == lab.name:
                incus("copy", name, PREFIX + name, "--stateless")
                # `lab down` would delete the copy, and could not delete a network that it uses.
                incus("config", "unset", PREFIX + name, instances.GRID_KEY)
                incus("config", "device", "remove", PREFIX + name, "eth0")
        shutil.copytree(lab.directory, SNAPSHOT / "lab")
        (SNAPSHOT / key).touch()


def restore(name: str, key: str) -> bool:
    """Recreate a lab from the snapshot, with its machines stopped. Return False if there is no valid snapshot."""
    machine.prepare(print, ())
    with locked(SNAPSHOT.with_suffix(".lock")):
        copies = incus("list", f"^{PREFIX}{name}-", "--format=csv", "--columns=n").split()
        mark = SNAPSHOT / key
        if not copies or not mark.exists() or time.time() - mark.stat().st_mtime > VALID_SECONDS:
            return False
        shutil.copytree(SNAPSHOT / "lab", labs_directory() / name)
        lab = LabState.load(name)
        grid_of(lab).ensure_network()
        for copy in copies:
            instance = copy.removeprefix(PREFIX)
            incus("copy", copy, instance, f"--config={instances.GRID_KEY}={name}")
            incus("config", "device", "add", instance, "eth0", "nic", f"network={lab.bridge}", "name=eth0")
    return True
