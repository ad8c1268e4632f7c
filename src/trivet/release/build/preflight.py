# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the build output before it is compressed."""

from __future__ import annotations

from trivet.release.build.archive import ArchiveRules, check_size
from trivet.release.build.context import BuildContext

FIND_LARGE_FILE = "find /app -xdev -type f -size +{bytes}c -printf '%s %P\\n' | head -n 1"
MEASURE_TOTAL_SIZE = "du --summarize --apparent-size --block-size=1 /app | cut -f 1"
FIND_FIRST_ENTRY = 'find "/app/$(cat)" -mindepth 1 -maxdepth 1 -print -quit 2>/dev/null'


def check_result(work: BuildContext, rules: ArchiveRules) -> None:
    """Enforce the size limits, and warn about files that a mount will hide."""
    work.log.step("Executing pre-flight checks...")
    large = work.builder.run_script(FIND_LARGE_FILE.format(bytes=rules.largest_file_bytes), "", user=0).stdout.strip()
    if large:
        size, _, name = large.partition(" ")
        check_size(f"app/{name}", int(size), 0, rules)
    total = work.builder.run_script(MEASURE_TOTAL_SIZE, "", user=0).stdout.strip()
    check_size("app", 0, int(total), rules)
    for mount in work.application.mounts:
        if work.builder.run_script(FIND_FIRST_ENTRY, mount.path, user=0).stdout.strip():
            work.log.warning(f"The mount '/{mount.path}' has a path that overlaps with a non-empty folder.")
            work.log.warning("Files that the repository or the build hook put there will be hidden at runtime.")
