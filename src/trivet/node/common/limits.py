# SPDX-License-Identifier: GPL-3.0-or-later
"""Resource limits of this process, which its children inherit."""

from __future__ import annotations

import resource

MAX_OPEN_FILES = 524288
"""systemd's default hard limit. Its default soft limit is 1,024."""


def raise_open_file_limit(limit: int = MAX_OPEN_FILES) -> None:
    """Raise the soft limit on open files, as far as the hard limit allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY:
        limit = min(limit, hard)
    if soft != resource.RLIM_INFINITY and soft < limit:
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
