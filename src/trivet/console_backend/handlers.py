# SPDX-License-Identifier: GPL-3.0-or-later
"""All that the desk can be asked, and who may ask it. It believes nothing of the web process but a secret."""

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
from trivet.console_backend.dispatcher import Orders
from trivet.console_backend.environments import Places
from trivet.console_backend.history import History
from trivet.console_backend.openid import RelyingParty
from trivet.console_backend.passkeys import Passkeys
from trivet.console_backend.performance import Performance
from trivet.console_backend.watch import Watches
from trivet.console_backend.wire import Data, Refused
from trivet.errors import InputError

CHANGES_A_MINUTE = 120
"""Of one person, refused ones too."""
_TYPES = {"str": str, "int": int, "Data": dict}

Answerers = dict[str, Callable[..., Data]]


class ConsoleBackend:
    """The parts of a desk, by the questions that they answer."""

    def __init__(self, site: Site, watches: Watches) -> None:
        door = self._door = Authenticator(site)
        passkeys, places = Passkeys(door), Places(site, watches)
        history = History(site.activities, places)
        openid, approvals = RelyingParty(door), Approvals(door.audit)
        performance = Performance(places)
        self._open: Answerers = {
            "ways in": openid.offered,
            "provider": openid.begin,
            "sign in by provider": openid.sign_in,
            "sign in": door.sign_in,
            "challenge": passkeys.challenge,
            "sign in by passkey": passkeys.sign_in,
        }
        self._reading: Answerers = {
            "who": door.who,
            "approvals": approvals.waiting,
            "people": door.people,
            "audit": door.audit.read,
            "environments": places.listed,
            "environment": places.described,
            "activities": history.listed,
            "activity": history.one,
            "journal": history.journal,
            "log": history.log,
            "glance": performance.glance,
            "metrics": performance.metrics,
            "request": performance.request,
        }
        self._changing: Answerers = {
            "begin": Orders(site, places, history, door.audit, approvals).begin,
            "sign out": door.sign_out,
            "make token": door.make_token,
            "offer passkey": passkeys.offer,
            "add passkey": passkeys.add,
            "revoke": door.revoke,
        }
        self._lock = threading.Lock()
        self._changes: dict[str, deque[float]] = {}

    def answer(self, question: str, secret: str, values: Data) -> Data:
        """Answer a question.

        Raises:
            TrivetError: it is refused.
        """
        if question in self._open:
            return checked_call(self._open[question], values)
        caller = self._door.caller(secret)
        if question in self._reading:
            return checked_call(self._reading[question], values, caller)
        if question not in self._changing:
            raise InputError("the desk knows no such question")
        self._count(caller.credential.person)
        return checked_call(self._changing[question], values, caller)

    def _count(self, person: str) -> None:
        with self._lock:
            moments = self._changes.setdefault(person, deque(maxlen=CHANGES_A_MINUTE))
            if len(moments) == CHANGES_A_MINUTE and time.monotonic() - moments[0] < 60:
                raise Refused(
                    HTTPStatus.TOO_MANY_REQUESTS,
                    f"you asked for {CHANGES_A_MINUTE} changes in a minute",
                    "wait a minute",
                )
            moments.append(time.monotonic())


def checked_call(function: Callable[..., Data], values: Data, *first: object) -> Data:
    """Call a function with JSON data, when they have the names and the types of its parameters.

    Raises:
        InputError: they do not.
    """
    signature = inspect.signature(function)
    try:
        signature.bind(*first, **values)
    except TypeError as error:
        raise InputError(f"the request does not fit: {error}"[:200]) from error
    for name, value in values.items():
        if type(value) is not _TYPES[signature.parameters[name].annotation]:
            raise InputError(f"{name} has the wrong type")
    return function(*first, **values)
