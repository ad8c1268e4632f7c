# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings the data of an environment to another one, such as production's to Staging, without personal data."""

from __future__ import annotations

from trivet.changes.sync.plan import SyncPlan, plan_sync
from trivet.changes.sync.run import sync
from trivet.release.project.check import cleaning_rules
from trivet.release.project.cleaning import FILE as RULES_FILE
from trivet.release.project.cleaning import Rules

__all__ = ["RULES_FILE", "Rules", "SyncPlan", "cleaning_rules", "plan_sync", "sync"]
