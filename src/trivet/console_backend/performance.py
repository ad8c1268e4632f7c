# SPDX-License-Identifier: GPL-3.0-or-later
"""Cluster metrics for the console. Request paths, SQL statements and errors need the same role as logs."""

from __future__ import annotations

from http import HTTPStatus

from trivet.console_backend.caller import Caller
from trivet.console_backend.environments import EnvironmentView, Places
from trivet.console_backend.wire import PERIODS, Data, Refused
from trivet.errors import InputError
from trivet.model.action_table import VERBS

PRIVATE = ("statements", "errors", "requests")


class Performance:
    """Serves metrics through the cluster watchers."""

    def __init__(self, places: Places) -> None:
        self._places = places

    def glance(self, caller: Caller, environment: str) -> Data:
        """Return the cached metrics of the last hour, without blocking."""
        view = self._places.named(caller, environment)
        reading = view.watch.last("metrics") if view.watch else None
        return {
            "metrics": _for(caller, view, reading.value) if reading and reading.value else None,
            "metrics_error": reading.error if reading else "",
            "measured": view.known("about").get("measured"),
        }

    def metrics(self, caller: Caller, environment: str, since: str, route: str) -> Data:
        """Return the metrics of a period, for all routes or for one."""
        if since not in PERIODS:
            raise InputError(f"since must be one of: {', '.join(PERIODS)}")
        view = self._places.named(caller, environment)
        query = ("route", route, PERIODS[since]) if route else ("overview", PERIODS[since])
        return _for(caller, view, _asked(view, *query))

    def request(self, caller: Caller, environment: str, id: str) -> Data:
        """Return the trace of one request."""
        view = self._places.named(caller, environment)
        caller.need(VERBS["logs"].role, view.project, view.branch)
        return _asked(view, "request", id)


def _asked(place: EnvironmentView, *question: str | int) -> Data:
    if place.watch is None:
        raise Refused(HTTPStatus.NOT_FOUND, f"{place.branch} is not a cluster, and only clusters record metrics")
    return place.watch.measured(*question)


def _for(caller: Caller, place: EnvironmentView, found: Data) -> Data:
    is_allowed = caller.may(VERBS["logs"].role, place.project, place.branch)
    return {**found, **({} if is_allowed else {key: [] for key in PRIVATE if key in found}), "withheld": not is_allowed}
