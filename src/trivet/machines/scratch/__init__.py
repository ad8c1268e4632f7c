# SPDX-License-Identifier: GPL-3.0-or-later
"""A scratch database: a MariaDB server in a throw-away, unprivileged container of this machine.

Data are looked into, proven or cleaned there. Nothing of them is left afterwards.
"""

from __future__ import annotations

from trivet.machines.scratch.database import EXCHANGE, ScratchDatabase, image_of, scratch_database

__all__ = ["EXCHANGE", "ScratchDatabase", "image_of", "scratch_database"]
