# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster's guard rules and recent requests. Both contain client addresses, so they need the same role as logs."""

from __future__ import annotations

from http import HTTPStatus

from trivet.console_backend.caller import Caller
from trivet.console_backend.environments import Environments
from trivet.console_backend.watch import Watch
from trivet.console_backend.wire import Data, Refused, period_seconds
from trivet.model.action_table import ACTIONS


class GuardReports:
    def __init__(self, environments: Environments) -> None:
        self._environments = environments

    def rules(self, caller: Caller, environment: str) -> Data:
        """Return the rules. They are not cached, so that a change shows at once."""
        return self._watch(caller, environment).query("guard_rules", cached=False)

    def top(self, caller: Caller, environment: str, since: str) -> Data:
        return self._watch(caller, environment).query("guard_top", period_seconds(since))

    def _watch(self, caller: Caller, environment: str) -> Watch:
        view = self._environments.find(caller, environment)
        caller.require_role(ACTIONS["logs"].role, view.project, view.branch)
        if view.watch is None:
            raise Refused(HTTPStatus.NOT_FOUND, f"{view.branch} is not a cluster, and only clusters have a guard")
        return view.watch
