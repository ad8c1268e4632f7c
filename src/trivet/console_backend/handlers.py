# SPDX-License-Identifier: GPL-3.0-or-later
"""Route backend requests to their handlers. Of what the web process sends, only a valid secret is trusted."""

from __future__ import annotations

import inspect
import threading
import time
from collections import deque
from collections.abc import Callable
from http import HTTPStatus

from trivet.console_backend.approvals import Approvals
from trivet.console_backend.auth import Authenticator
from trivet.console_backend.config import Site
from trivet.console_backend.dispatcher import Dispatcher
from trivet.console_backend.environments import Environments
from trivet.console_backend.guard_reports import GuardReports
from trivet.console_backend.history import History
from trivet.console_backend.openid import RelyingParty
from trivet.console_backend.passkeys import Passkeys
from trivet.console_backend.performance import Performance
from trivet.console_backend.watch import Watches
from trivet.console_backend.wire import Data, Refused
from trivet.errors import InputError

MAX_CHANGES_PER_MINUTE = 120
"""Rate limit per user. Rejected requests count too."""
_TYPES = {"str": str, "int": int, "Data": dict}

Handlers = dict[str, Callable[..., Data]]


class ConsoleBackend:
    """The request handlers by name: public, read-only, and changing."""

    def __init__(self, site: Site, watches: Watches) -> None:
        authenticator = self._authenticator = Authenticator(site)
        passkeys, environments = Passkeys(authenticator), Environments(site, watches)
        history = History(site.activities, environments)
        openid, approvals = RelyingParty(authenticator), Approvals(authenticator.audit)
        performance, guard = Performance(environments), GuardReports(environments)
        self._public: Handlers = {
            "ways in": openid.offered,
            "provider": openid.begin,
            "sign in by provider": openid.sign_in,
            "sign in": authenticator.sign_in,
            "challenge": passkeys.challenge,
            "sign in by passkey": passkeys.sign_in,
        }
        self._reading: Handlers = {
            "who": authenticator.who,
            "approvals": approvals.waiting,
            "people": authenticator.people,
            "audit": authenticator.audit.read,
            "environments": environments.summaries,
            "environment": environments.describe,
            "activities": history.recent,
            "activity": history.get,
            "journal": history.journal,
            "log": history.log,
            "glance": performance.overview,
            "metrics": performance.metrics,
            "request": performance.request,
            "guard rules": guard.rules,
            "guard top": guard.top,
        }
        self._changing: Handlers = {
            "begin": Dispatcher(site, environments, history, authenticator.audit, approvals).begin,
            "sign out": authenticator.sign_out,
            "make token": authenticator.create_token,
            "offer passkey": passkeys.registration_options,
            "add passkey": passkeys.add,
            "revoke": authenticator.revoke,
        }
        self._lock = threading.Lock()
        self._changes: dict[str, deque[float]] = {}

    def handle(self, question: str, secret: str, values: Data) -> Data:
        """Authenticate and handle a request. Raise ``TrivetError`` if it is rejected."""
        if question in self._public:
            return checked_call(self._public[question], values)
        caller = self._authenticator.caller(secret)
        if question in self._reading:
            return checked_call(self._reading[question], values, caller)
        if question not in self._changing:
            raise InputError("unknown console backend request")
        self._check_rate_limit(caller.credential.person)
        return checked_call(self._changing[question], values, caller)

    def _check_rate_limit(self, person: str) -> None:
        with self._lock:
            timestamps = self._changes.setdefault(person, deque(maxlen=MAX_CHANGES_PER_MINUTE))
            if len(timestamps) == MAX_CHANGES_PER_MINUTE and time.monotonic() - timestamps[0] < 60:
                raise Refused(
                    HTTPStatus.TOO_MANY_REQUESTS,
                    f"rate limit of {MAX_CHANGES_PER_MINUTE} changes per minute exceeded",
                    "wait a minute",
                )
            timestamps.append(time.monotonic())


def checked_call(function: Callable[..., Data], values: Data, *first: object) -> Data:
    """Call a function with JSON values, or raise ``InputError`` if their names or types do not match its parameters."""
    signature = inspect.signature(function)
    try:
        signature.bind(*first, **values)
    except TypeError as error:
        raise InputError(f"invalid request: {error}"[:200]) from error
    for name, value in values.items():
        if type(value) is not _TYPES[signature.parameters[name].annotation]:
            raise InputError(f"{name} has the wrong type")
    return function(*first, **values)
