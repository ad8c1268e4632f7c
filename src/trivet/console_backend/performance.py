# SPDX-License-Identifier: GPL-3.0-or-later
"""The metrics of a cluster, for who may see them. Paths, statements and errors take the role that logs take."""

from __future__ import annotations

from http import HTTPStatus

from trivet.console_backend.caller import Caller
from trivet.console_backend.environments import EnvironmentView, Places
from trivet.console_backend.wire import PERIODS, Data, Refused
from trivet.errors import InputError
from trivet.model.action_table import VERBS

PRIVATE = ("statements", "errors", "requests")


class Performance:
    """Answers by the watchers."""

    def __init__(self, places: Places) -> None:
        self._places = places

    def glance(self, caller: Caller, environment: str) -> Data:
        """The last hour as it was seen last. It never waits."""
        place = self._places.named(caller, environment)
        seen = place.watch.last("metrics") if place.watch else None
        return {
            "metrics": _for(caller, place, seen.value) if seen and seen.value else None,
            "metrics_error": seen.error if seen else "",
            "measured": place.known("about").get("measured"),
        }

    def metrics(self, caller: Caller, environment: str, since: str, route: str) -> Data:
        """A period of all routes, or of one."""
        if since not in PERIODS:
            raise InputError(f"since takes {', '.join(PERIODS)}")
        place = self._places.named(caller, environment)
        question = ("route", route, PERIODS[since]) if route else ("overview", PERIODS[since])
        return _for(caller, place, _asked(place, *question))

    def request(self, caller: Caller, environment: str, id: str) -> Data:
        """One request."""
        place = self._places.named(caller, environment)
        caller.need(VERBS["logs"].role, place.project, place.branch)
        return _asked(place, "request", id)


def _asked(place: EnvironmentView, *question: str | int) -> Data:
    if place.watch is None:
        raise Refused(HTTPStatus.NOT_FOUND, f"{place.branch} is no cluster, and only clusters record metrics")
    return place.watch.measured(*question)


def _for(caller: Caller, place: EnvironmentView, found: Data) -> Data:
    may = caller.may(VERBS["logs"].role, place.project, place.branch)
    return {**found, **({} if may else {key: [] for key in PRIVATE if key in found}), "withheld": not may}
