# SPDX-License-Identifier: GPL-3.0-or-later
"""Cluster metrics for the console. Request paths, SQL statements and errors need the same role as logs."""

from __future__ import annotations

from http import HTTPStatus

from trivet.console_backend.caller import Caller
from trivet.console_backend.environments import Environments, EnvironmentView
from trivet.console_backend.wire import Data, Refused, period_seconds
from trivet.model.action_table import ACTIONS

RESTRICTED_KEYS = ("statements", "errors", "requests")


class Performance:
    def __init__(self, environments: Environments) -> None:
        self._environments = environments

    def overview(self, caller: Caller, environment: str) -> Data:
        """Return the cached metrics of the last hour, without blocking."""
        view = self._environments.find(caller, environment)
        reading = view.watch.last("metrics") if view.watch else None
        return {
            "metrics": _filter_for_caller(caller, view, reading.value) if reading and reading.value else None,
            "metrics_error": reading.error if reading else "",
            "measured": view.latest("about").get("measured"),
        }

    def metrics(self, caller: Caller, environment: str, since: str, route: str) -> Data:
        """Return the metrics of a period, for all routes or for one."""
        seconds = period_seconds(since)
        view = self._environments.find(caller, environment)
        query = ("route", route, seconds) if route else ("overview", seconds)
        return _filter_for_caller(caller, view, _query(view, *query))

    def request(self, caller: Caller, environment: str, id: str) -> Data:
        """Return the trace of one request."""
        view = self._environments.find(caller, environment)
        caller.require_role(ACTIONS["logs"].role, view.project, view.branch)
        return _query(view, "request", id)


def _query(view: EnvironmentView, *question: str | int) -> Data:
    if view.watch is None:
        raise Refused(HTTPStatus.NOT_FOUND, f"{view.branch} is not a cluster, and only clusters record metrics")
    return view.watch.query("measured", *question)


def _filter_for_caller(caller: Caller, view: EnvironmentView, metrics: Data) -> Data:
    is_allowed = caller.has_role(ACTIONS["logs"].role, view.project, view.branch)
    return {
        **metrics,
        **({} if is_allowed else {key: [] for key in RESTRICTED_KEYS if key in metrics}),
        "withheld": not is_allowed,
    }
