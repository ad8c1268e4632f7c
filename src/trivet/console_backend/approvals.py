# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the site wants it, what takes an operator takes two: both agree to the same plan.

Requests are kept in memory. After a restart of the desk, somebody has to ask again.
"""

from __future__ import annotations

import threading
import time
from dataclasses import dataclass
from http import HTTPStatus

from trivet.console_backend.action import ActionRequest
from trivet.console_backend.audit import Audit
from trivet.console_backend.caller import Caller
from trivet.console_backend.wire import Data, Refused
from trivet.model.action_table import VERBS
from trivet.model.roles import OPERATOR

WAIT_SECONDS = 3600


@dataclass(frozen=True, slots=True)
class _Request:
    caller: Caller
    order: ActionRequest
    digest: str
    ends: float

    def is_for(self, other: Caller) -> bool:
        """A name of a key and one of OpenID Connect may be the same human, and a token is none."""
        alike = bool(other.credential.groups) == bool(self.caller.credential.groups)
        may = other.may(OPERATOR, self.order.place.project, self.order.place.branch)
        return may and alike and other.person != self.caller.person and not other.token and time.time() < self.ends


class Approvals:
    """The last request of each person."""

    def __init__(self, audit: Audit) -> None:
        self._audit = audit
        self._lock = threading.Lock()
        self._requests: dict[str, _Request] = {}

    def need(self, caller: Caller, order: ActionRequest, digest: str) -> None:
        """Return when the order takes no second person, or the caller is that one.

        Raises:
            Refused: it waits for one from now on.
        """
        if not caller.settings.approval or VERBS[order.name].role != OPERATOR:
            return
        what = f"{order.place.branch}: {order.what}"
        with self._lock:
            for person, request in self._requests.items():
                if request.digest == digest and request.is_for(caller):
                    self._audit.note(caller, f"approved for {person}: {what}", order.place.project)
                    self._requests = {name: item for name, item in self._requests.items() if item.digest != digest}
                    return
            self._requests[caller.person] = _Request(caller, order, digest, time.time() + WAIT_SECONDS)
        self._audit.note(caller, f"asked for approval: {what}", order.place.project)
        raise Refused(
            HTTPStatus.LOCKED,
            "it waits for a second operator",
            f"have one open the console within {WAIT_SECONDS // 60} minutes",
        )

    def waiting(self, caller: Caller) -> Data:
        """What the caller could approve."""
        with self._lock:
            orders = {person: item.order for person, item in self._requests.items() if item.is_for(caller)}
        return {
            "approvals": [
                {
                    "by": person,
                    "environment": order.place.id,
                    "verb": order.form.slug,
                    "what": order.what,
                    "arguments": order.values,
                }
                for person, order in orders.items()
            ]
        }
