# SPDX-License-Identifier: GPL-3.0-or-later
"""The embedded lab."""

from __future__ import annotations

from trivet.containers.machine import CACHE_DIRECTORY
from trivet.machines.ansible import ensure_secrets
from trivet.machines.lab import Lab, LabStatus

__all__ = ["CACHE_DIRECTORY", "Lab", "LabStatus", "ensure_secrets"]
