# SPDX-License-Identifier: GPL-3.0-or-later
"""Pass a secret to a program without writing it to disk."""

from __future__ import annotations

import os
import tempfile
from typing import IO


def memory_file() -> IO[bytes]:
    """Return an unnamed, unbuffered file in memory. A process that inherits it can open ``/proc/self/fd/N``."""
    # Portable builds of Python, such as conda's, are compiled for a glibc without memfd_create.
    if not hasattr(os, "memfd_create"):
        return tempfile.TemporaryFile(buffering=0, dir="/dev/shm")
    return os.fdopen(os.memfd_create("trivet"), "w+b", buffering=0)
