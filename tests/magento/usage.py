# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure what each service and directory of a node uses, and find what keeps growing."""

from __future__ import annotations

import re
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from tests.failures.commands import on
from trivet.node.services.application.releases import RETAINED_RELEASES

MEMORY, OPEN_FILES, DISK, INODES = "MiB of memory", "open files", "MiB on disk", "inodes"
NOISE = {MEMORY: 48, OPEN_FILES: 40, DISK: 100, INODES: 1000}
ALLOWED_GROWTH = 1.1
"""A value is level if it stays below the earlier one times this, plus the noise of its resource."""
RELEASE_DIRECTORIES = ("/srv/generated/", "/srv/glusterfs/", "/srv/releases/")
RELEASE_WARM_UP_ROUNDS = RETAINED_RELEASES + 1
"""Each round deploys once. These directories grow until the round in which the first release expires."""
SAMPLES, SAMPLE_INTERVAL_SECONDS = 4, 10

# Each line is a process. Files in the page cache are not counted, because the kernel reclaims them.
SERVICES_SCRIPT = r"""
for process in /proc/[0-9]*; do
  unit=$(grep -o -m 1 '[^/]*\.service' "$process/cgroup") || continue
  kib=$(awk '/^(Pss_Anon|Pss_Shmem|SwapPss):/ { sum += $2 } END { print sum + 0 }' "$process/smaps_rollup") || continue
  echo "$unit $kib $(ls -U "$process/fd" | wc -l)"
done 2>/dev/null
"""
DIRECTORIES_SCRIPT = r"""
for path in /etc /opt /root /run /tmp /usr/local /var/cache /var/spool /var/tmp /var/lib/*/ /var/log /srv/*/; do
  # Its files are counted on the brick.
  [ "$path" != /srv/shared/ ] || continue
  find "$path" -xdev -printf '%i %b\n' |
    awk -v path="$path" '!seen[$1]++ { count++; blocks += $2 } END { printf "%s %d %d\n", path, blocks / 2, count }'
done 2>/dev/null
"""


class Key(NamedTuple):
    node: str
    user: str
    """A service or a directory."""
    resource: str


Usage = Mapping[Key, int]


def _run(node: str, script: str, size: str, number: str) -> Counter[Key]:
    usage: Counter[Key] = Counter()
    for line in on(node, f"renice 19 $$ >/dev/null\n{script}").splitlines():
        name, kib, count = line.split()
        # Each deploy starts other instances of a template unit.
        user = re.sub(r"@.*|\.service$", "", name)
        usage[Key(node, user, size)] += int(kib)
        usage[Key(node, user, number)] += int(count)
    return Counter({key: value // 1024 if key.resource == size else value for key, value in usage.items()})


def _of_services(nodes: Sequence[str]) -> Counter[Key]:
    return sum((_run(node, SERVICES_SCRIPT, MEMORY, OPEN_FILES) for node in nodes), Counter())


def measure_usage(nodes: Sequence[str]) -> Usage:
    """For a service, take the lowest of several samples: a leak raises that, and a running cron job does not."""
    usage = _of_services(nodes)
    for _ in range(SAMPLES - 1):
        time.sleep(SAMPLE_INTERVAL_SECONDS)
        usage &= _of_services(nodes)
    return sum((_run(node, DIRECTORIES_SCRIPT, DISK, INODES) for node in nodes), usage)


def history(series: Sequence[Usage], key: Key) -> str:
    return f"{' '.join(key)}: {', '.join(str(usage.get(key, 0)) for usage in series)}"


def growing(series: Sequence[Usage]) -> Iterator[Key]:
    """Yield what is higher in each of the last two measurements than in any of the warm-up, usually the first half."""
    for key in sorted(series[-1]):
        values = [usage.get(key, 0) for usage in series]
        if key.user in RELEASE_DIRECTORIES:
            # ALLOWED_GROWTH would hide one more release.
            limit: float = max(values[:RELEASE_WARM_UP_ROUNDS])
        else:
            limit = max(values[: len(values) // 2]) * ALLOWED_GROWTH
        if min(values[-2:]) > limit + NOISE[key.resource]:
            yield key
