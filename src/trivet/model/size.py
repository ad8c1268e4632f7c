# SPDX-License-Identifier: GPL-3.0-or-later
"""Cluster sizes, named as in Magento Commerce Cloud Pro: by the total CPUs of three equal nodes."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.errors import InputError
from trivet.node.specs.sizing import sizing


@dataclass(frozen=True, slots=True)
class Size:
    """The resources of each node in a cluster.

    Attributes:
        name: The total CPUs of the three nodes, such as "6" or "12". A scaled-down lab size keeps the name.
    """

    name: str
    cpus: int
    memory_mib: int


# 3 × (2 CPU, 3.75 GB) … 3 × (32 CPU, 60 GB): docs/sizing.md.
SIZES: dict[str, Size] = {
    size.name: size
    for size in (
        Size("6", 2, 3840),
        Size("12", 4, 7680),
        Size("24", 8, 15360),
        Size("48", 16, 30720),
        Size("96", 32, 61440),
    )
}

# The services do not fit in less memory (measured in the lab: docs/sizing.md).
SMALLEST_NODE_MIB = 1536


# The kernel and the hypervisor reserve part of a machine's memory.
MEMORY_TOLERANCE = 0.15


def matches_size(cpus: int, memory_mib: int, size: Size) -> bool:
    """Return whether a machine's CPUs and memory match a size, allowing for reserved memory."""
    return cpus == size.cpus and abs(memory_mib - size.memory_mib) <= MEMORY_TOLERANCE * size.memory_mib


def session_memory_mib(memory_mib: int) -> int:
    """Return the memory limit of the Redis session store, in MiB, for a node with this much memory."""
    return sizing({"cpus": 1, "memory_mib": memory_mib})["redis_session_maxmemory_mib"]


def size_named(name: str) -> Size:
    if name not in SIZES:
        raise InputError(f"unknown size {name!r}; sizes are {', '.join(SIZES)}", "trivet upscale --help")
    return SIZES[name]


def scaled(size: Size, scale: float, cpu_limit: int | None = None) -> Size:
    """Shrink a size by a factor (0 < scale ≤ 1) and cap its CPUs at ``cpu_limit``, so that a lab fits on its host."""
    if not 0 < scale <= 1:
        raise InputError(f"--scale is {scale}; it must be greater than 0 and at most 1")
    cpus = max(1, round(size.cpus * scale))
    if cpu_limit is not None:
        cpus = min(cpus, cpu_limit)
    return Size(size.name, cpus, int(size.memory_mib * scale))
