# SPDX-License-Identifier: GPL-3.0-or-later
"""Divide this machine's CPU between a lab's nodes and the runner, the process that performs a change.

Real nodes do not compete for CPU with each other or with the runner. In a lab they do, and a playbook alone uses a
whole core. Without priorities, client latency during a change would mostly measure the runner's load.

All functions here do nothing if the cgroup files are not writable. That affects only measurements.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import cycle
from pathlib import Path
from typing import NamedTuple

CGROUPS = Path("/sys/fs/cgroup")
OWN_CGROUPS = Path("/proc/self/cgroup")
RUNNER_CGROUP = "trivet-runner"
RUNNER_WEIGHT_PERCENT = 3
"""The runner's CPU weight as a percentage of a node's, on kernels without ``cpu.idle``."""
CPU_IDLE = "cpu.idle"
"""Since Linux 5.15, "1" makes a cgroup run only on idle cores, and be preempted immediately.

With only a low weight it would finish its time slice, delaying each of the twenty processes that serve a page by
several milliseconds.
"""

POLL_SECONDS = 0.1
STARVATION_SECONDS = 1.0
"""The runner counts as starved of CPU if a sleep overruns by more than this."""
NODE_POLL_SECONDS = 2.0
MIN_NODE_CORES = 0.05
"""An idle container counts as starved if it gets less of a core than this between two polls."""


class _Controller(NamedTuple):
    """The cgroup CPU controller. Versions 1 and 2 use different units for weights (cgroups(7))."""

    root: Path
    share: str
    whole: int
    origin: Path


@contextmanager
def lower_runner_priority(cgroups: Path = CGROUPS, own_cgroups: Path = OWN_CGROUPS) -> Iterator[None]:
    """Give this process and its new children a lower CPU priority than the nodes.

    Children that are already running keep their priority, so that a probe measures what customers would see.
    """
    controller = _find_cpu_controller(cgroups, own_cgroups)
    if controller is None or not _enter_runner_cgroup(controller):
        yield
        return
    stopped = threading.Event()
    for monitor in (_clear_idle_when_starved, _clear_idle_of_starved_nodes):
        threading.Thread(target=monitor, args=(stopped, cgroups), daemon=True).start()
    try:
        yield
    finally:
        stopped.set()
        _move_to_cgroup(controller.origin)
        # The cgroup may still contain another runner or a leftover child process.
        with suppress(OSError):
            (controller.root / RUNNER_CGROUP).rmdir()


@contextmanager
def normal_runner_priority(cgroups: Path = CGROUPS) -> Iterator[None]:
    """Temporarily give low-priority runners a node's priority, for time-critical work. Requires ``cpu.idle``."""
    files = [file for path in (cgroups / "cpu", cgroups) if (file := path / RUNNER_CGROUP / CPU_IDLE).exists()]
    _write(files, "0")
    try:
        yield
    finally:
        _write(files, "1")


def pin_one_core_each(instances: Sequence[str], cgroups: Path = CGROUPS) -> None:
    """Pin each running single-core container to a separate core, as far as there are enough cores.

    Incus reassigns cores whenever a container starts. With three containers on two cores, the two that serve traffic
    might share one, while the unused third has a core to itself. The pinning lasts until the next reassignment.
    """
    current: dict[Path, str] = {}
    for name in instances:
        for path in (cgroups / "cpuset", cgroups):
            file = path / f"lxc.payload.{name}" / "cpuset.cpus"
            with suppress(OSError):
                if (cpus := file.read_text(encoding="utf-8").strip()).isdigit():
                    current[file] = cpus
    if len(set(current.values())) == len(current):
        return
    for file, core in zip(current, cycle(sorted(os.sched_getaffinity(0)))):
        _write([file], str(core))


def set_idle(instance: str, idle: bool, cgroups: Path = CGROUPS) -> None:
    """Set or clear ``cpu.idle`` for a running container.

    The setting lasts until the container stops. While it is set, the kernel rejects changes to the CPU weight.
    """
    for path in (cgroups / "cpu", cgroups):
        file = path / f"lxc.payload.{instance}" / CPU_IDLE
        with suppress(OSError):
            if file.exists():
                file.write_text("1" if idle else "0", encoding="utf-8")


def _clear_idle_when_starved(stopped: threading.Event, cgroups: Path) -> None:
    """Clear ``cpu.idle`` on the runner and the containers whenever this process is starved of CPU.

    Any other process on this machine, even at the lowest priority, preempts an idle cgroup. A starved runner loses
    contact with the nodes, and a starting node is timed out by its peers.
    """
    while True:
        started_at = time.monotonic()
        if stopped.wait(POLL_SECONDS):
            return
        if time.monotonic() - started_at > POLL_SECONDS + STARVATION_SECONDS:
            roots = (cgroups / "cpu", cgroups)
            _write([file for path in roots for file in path.glob(f"*/{CPU_IDLE}") if _is_lab_cgroup(file.parent)], "0")


def _clear_idle_of_starved_nodes(stopped: threading.Event, cgroups: Path) -> None:
    """Clear ``cpu.idle`` on a container that gets almost no CPU. The kernel then gives it the default weight.

    A node can be starved while the runner, which needs little CPU, is not. A booting node's GlusterFS brick and
    database join their clusters early, and writes on the other nodes then wait for them.
    """
    before: dict[Path, float] = {}
    while not stopped.wait(NODE_POLL_SECONDS):
        now = dict(_cpu_seconds_of_idle_nodes(cgroups))
        minimum = MIN_NODE_CORES * NODE_POLL_SECONDS
        # The count starts again when a container restarts.
        _write([file for file in now.keys() & before.keys() if 0 <= now[file] - before[file] < minimum], "0")
        before = now


def _cpu_seconds_of_idle_nodes(cgroups: Path) -> Iterator[tuple[Path, float]]:
    """Yield the ``cpu.idle`` file of each idle container, and the CPU time that the container has used."""
    for root in (cgroups / "cpu", cgroups):
        for file in root.glob(f"lxc.payload.*/{CPU_IDLE}"):
            # The container may stop at any time.
            with suppress(OSError):
                if file.read_text(encoding="utf-8").strip() != "1":
                    continue
                if root == cgroups:
                    lines = file.with_name("cpu.stat").read_text(encoding="utf-8").splitlines()
                    yield file, int(dict(line.split() for line in lines)["usage_usec"]) / 1e6
                else:
                    usage = cgroups / "cpuacct" / file.parent.name / "cpuacct.usage"
                    yield file, int(usage.read_text(encoding="utf-8")) / 1e9


def _is_lab_cgroup(group: Path) -> bool:
    return group.name == RUNNER_CGROUP or group.name.startswith("lxc.payload.")


def _write(files: Sequence[Path], value: str) -> None:
    for file in files:
        # A cgroup is removed when its container stops, or its last runner leaves.
        with suppress(OSError):
            file.write_text(value, encoding="utf-8")


def _find_cpu_controller(cgroups: Path, own_cgroups: Path) -> _Controller | None:
    """Return the CPU controller with this process's current cgroup, or None if there is no controller."""
    paths = {
        names: path.lstrip("/")
        for _, names, path in (line.split(":", 2) for line in own_cgroups.read_text(encoding="utf-8").splitlines())
    }
    for names, path in paths.items():
        if "cpu" in names.split(","):
            root = cgroups / "cpu"
            return _Controller(root, "cpu.shares", 1024, _existing_or_root(root / path, root))
    enabled = cgroups / "cgroup.subtree_control"
    if enabled.exists() and "cpu" in enabled.read_text(encoding="utf-8").split():
        return _Controller(cgroups, "cpu.weight", 100, _existing_or_root(cgroups / paths.get("", ""), cgroups))
    return None


def _existing_or_root(path: Path, root: Path) -> Path:
    """Return ``path`` if it exists, else ``root``: a container may see only part of the cgroup tree."""
    return path if path.is_dir() else root


def _enter_runner_cgroup(controller: _Controller) -> bool:
    group = controller.root / RUNNER_CGROUP
    try:
        group.mkdir(exist_ok=True)
        if (group / CPU_IDLE).exists():
            (group / CPU_IDLE).write_text("1", encoding="utf-8")
        else:
            (group / controller.share).write_text(
                str(controller.whole * RUNNER_WEIGHT_PERCENT // 100), encoding="utf-8"
            )
    except OSError:
        return False
    return _move_to_cgroup(group)


def _move_to_cgroup(group: Path) -> bool:
    try:
        (group / "cgroup.procs").write_text(str(os.getpid()), encoding="utf-8")
    except OSError:
        return False
    return True
