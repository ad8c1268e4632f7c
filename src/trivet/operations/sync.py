# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy sanitized data from one environment to another."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from trivet.changes.run.events import Listener, ignore_event, log_to
from trivet.changes.sync.plan import SyncPlan, plan_sync
from trivet.changes.sync.run import sync
from trivet.errors import InputError
from trivet.model import Environment
from trivet.release.project.check import cleaning_rules
from trivet.release.project.cleaning import FILE as RULES_FILE
from trivet.release.project.cleaning import Rules


class PreparedSync:
    """A planned sync. Nothing has been changed yet.

    Attributes:
        summary: What is copied, in one line.
        database_bytes: The size of the database; None if it is not copied.
        sanitized_tables: Each table that has a rule, and what the rule does.
        suspicious_columns: Columns without a rule, whose names suggest personal data.
        mounts: The mounts whose files are copied.
        commands: The commands that run in the target afterwards.
    """

    def __init__(self, plan: SyncPlan) -> None:
        self._plan = plan
        self.summary = plan.purpose
        self.database_bytes = plan.size_bytes if plan.database else None
        self.sanitized_tables = plan.steps
        self.suspicious_columns = plan.unruled
        self.mounts = plan.mounts
        self.commands = plan.rules.after

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as ``trivet sync --plan --json`` prints it."""
        return self._plan.to_dict()

    def apply(self, *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Replace the target's data. Return what ``trivet sync --json`` prints."""
        return sync(self._plan, log_to(listener))


def prepare(source: Environment, target: Environment, project: Path, *, sanitize: bool, **options: Any) -> PreparedSync:
    """Read the project's rules, and plan the sync. ``options`` are those of :func:`plan_sync`."""
    rules = cleaning_rules(project)
    if rules is None and sanitize:
        raise InputError(
            f"{project / RULES_FILE} is missing: there are no rules for sanitizing personal data",
            "create it (for Magento `like: magento` is enough), or add --no-sanitize",
        )
    return PreparedSync(plan_sync(source, target, rules or Rules(), cleaned=sanitize, **options))
