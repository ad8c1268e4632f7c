# SPDX-License-Identifier: GPL-3.0-or-later
"""Scratch databases: MariaDB servers in ephemeral, unprivileged containers on this machine.

They are used to inspect, verify and sanitize data, and leave no data behind.
"""

from __future__ import annotations

from trivet.machines.scratch.database import EXCHANGE, ScratchDatabase, scratch_database, scratch_image

__all__ = ["EXCHANGE", "ScratchDatabase", "scratch_database", "scratch_image"]
