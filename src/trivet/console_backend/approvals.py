# SPDX-License-Identifier: GPL-3.0-or-later
"""Optional two-person approval: an operator action runs only after two operators confirm the same plan.

Pending requests are held in memory, and are lost when the console backend restarts.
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
from trivet.model.action_table import ACTIONS
from trivet.model.roles import OPERATOR

APPROVAL_TIMEOUT_SECONDS = 3600


@dataclass(frozen=True, slots=True)
class _Request:
    caller: Caller
    order: ActionRequest
    digest: str
    ends: float

    def is_approvable_by(self, other: Caller) -> bool:
        """Return whether another caller may approve this request.

        Tokens may not. Both users must have signed in the same way, because an SSH key's name and an OpenID Connect
        name could belong to one person.
        """
        same_sign_in = bool(other.credential.groups) == bool(self.caller.credential.groups)
        is_operator = other.has_role(OPERATOR, self.order.place.project, self.order.place.branch)
        return (
            is_operator
            and same_sign_in
            and other.person != self.caller.person
            and not other.token
            and time.time() < self.ends
        )


class Approvals:
    """The latest pending request of each user."""

    def __init__(self, audit: Audit) -> None:
        self._audit = audit
        self._lock = threading.Lock()
        self._requests: dict[str, _Request] = {}

    def require(self, caller: Caller, action: ActionRequest, digest: str) -> None:
        """Return if the action needs no approval, or if the caller is the second operator.

        Raises:
            Refused: The request is now waiting for approval.
        """
        if not caller.settings.approval or ACTIONS[action.name].role != OPERATOR:
            return
        description = f"{action.place.branch}: {action.what}"
        with self._lock:
            for person, request in self._requests.items():
                if request.digest == digest and request.is_approvable_by(caller):
                    self._audit.record(caller, f"approved for {person}: {description}", action.place.project)
                    self._requests = {name: item for name, item in self._requests.items() if item.digest != digest}
                    return
            self._requests[caller.person] = _Request(caller, action, digest, time.time() + APPROVAL_TIMEOUT_SECONDS)
        self._audit.record(caller, f"requested approval: {description}", action.place.project)
        raise Refused(
            HTTPStatus.LOCKED,
            "this action is waiting for a second operator's approval",
            f"ask another operator to open the console within {APPROVAL_TIMEOUT_SECONDS // 60} minutes",
        )

    def waiting(self, caller: Caller) -> Data:
        """Return the pending requests that the caller may approve."""
        with self._lock:
            actions = {person: item.order for person, item in self._requests.items() if item.is_approvable_by(caller)}
        return {
            "approvals": [
                {
                    "by": person,
                    "environment": action.place.id,
                    "verb": action.form.slug,
                    "what": action.what,
                    "arguments": action.values,
                }
                for person, action in actions.items()
            ]
        }
