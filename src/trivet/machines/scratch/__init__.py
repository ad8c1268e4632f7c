# SPDX-License-Identifier: GPL-3.0-or-later
"""Scratch databases: MariaDB servers in ephemeral, unprivileged containers on this machine.

They are used to inspect, verify and sanitize data, and leave no data behind.
"""

from __future__ import annotations

from trivet.machines.scratch.database import EXCHANGE, ScratchDatabase, image_of, scratch_database

__all__ = ["EXCHANGE", "ScratchDatabase", "image_of", "scratch_database"]
