# SPDX-License-Identifier: GPL-3.0-or-later
"""From a button or a request to an activity: role, arguments, plan and typed name are checked, in this order."""

from __future__ import annotations

import json
import threading
import time
from http import HTTPStatus

from trivet.branches.names import environment_id
from trivet.console_backend import runner
from trivet.console_backend.action import ActionRequest
from trivet.console_backend.approvals import Approvals
from trivet.console_backend.audit import Audit
from trivet.console_backend.caller import Caller
from trivet.console_backend.config import Site
from trivet.console_backend.credentials import DAY_SECONDS, hashed
from trivet.console_backend.environments import EnvironmentView, Places
from trivet.console_backend.history import History
from trivet.console_backend.plans import plan_of
from trivet.console_backend.wire import Data, Refused
from trivet.errors import InputError
from trivet.model.action_table import BRANCH, FORMS, VERBS
from trivet.model.roles import Administrator
from trivet.push.activity import RUNNING, Record, new_name

MOST_RUNNING = 10
"""Activities of one person."""


class Orders:
    """Takes them, for each person one after the other."""

    def __init__(self, site: Site, places: Places, history: History, audit: Audit, approvals: Approvals) -> None:
        self._site = site
        self._places = places
        self._history = history
        self._audit = audit
        self._approvals = approvals
        self._turns: dict[str, threading.Lock] = {}

    def begin(self, caller: Caller, environment: str, verb: str, values: Data, once: str) -> Data:
        """Begin an activity, and tell it.

        Args:
            verb: the slug of a form.
            values: its arguments; and ``digest`` of the plan and ``confirm``, the typed name, where it takes them.
            once: the same text gives the same activity again, for a day; empty for a new one in any case.
        """
        given = dict(values)
        digest, confirm = given.pop("digest", ""), given.pop("confirm", "")
        key = hashed(json.dumps([caller.credential.id, once]))[:32]
        # Without the text, which is kept nowhere, no sensitive value can be guessed from this.
        request = f"{key}:{hashed(json.dumps([once, environment, verb, given], sort_keys=True))[:32]}" if once else ""
        with self._turns.setdefault(caller.credential.person, threading.Lock()):
            own = [item for item in self._history.records() if item.by == caller.person]
            for earlier in own:
                if once and earlier.request.startswith(key) and time.time() - earlier.began < DAY_SECONDS:
                    if earlier.request != request:
                        raise Refused(
                            HTTPStatus.CONFLICT,
                            "this form or Idempotency-Key was used for something else",
                            "send a new one",
                        )
                    return self._history.one(caller, earlier.id)
            order = self._checked(caller, self._places.named(caller, environment), verb, given)
            if sum(item.state == RUNNING for item in own) >= MOST_RUNNING:
                raise Refused(HTTPStatus.TOO_MANY_REQUESTS, f"{MOST_RUNNING} of your activities run", "wait for one")
            _need_consent(order, plan_of(self._site.program, caller, order), digest, confirm)
            self._approvals.need(caller, order, digest)
            return self._history.one(caller, self._start(caller, order, request))

    def _checked(self, caller: Caller, place: EnvironmentView, slug: str, given: Data) -> ActionRequest:
        names = [name for name, form in FORMS.items() if form.slug == slug]
        if not names:
            raise Refused(HTTPStatus.NOT_FOUND, f"there is no verb {slug[:40]}", "read /api/v1/openapi.json")
        traits = self._places.traits(place)
        name = next((name for name in names if FORMS[name].takes in traits), names[0])
        self._need(caller, name, place.project, [place.branch])
        if FORMS[name].takes not in traits:
            raise Refused(HTTPStatus.CONFLICT, f"{slug} is not for {place.branch} now: it takes {FORMS[name].takes}")
        order = ActionRequest(name, place, FORMS[name].checked(given))
        self._need(caller, name, place.project, order.branches)
        choices = self._places.choices(caller, place)
        for item in order.form.arguments:
            if item.among and order.values[item.name] not in ("", *choices[item.among]):
                raise InputError(f"{item.name} takes {', '.join(choices[item.among]) or 'nothing now'}")
        if name == BRANCH:
            self._refuse_taken(caller, place.project, order.values["name"])
        return order

    def _need(self, caller: Caller, name: str, project: str, branches: list[str]) -> None:
        try:
            for branch in branches:
                caller.need(VERBS[name].role, project, branch)
        except Refused as refused:
            self._audit.note(caller, f"was refused {FORMS[name].slug}: {refused.message}", project)
            raise

    def _refuse_taken(self, caller: Caller, project: str, branch: str) -> None:
        """``trivet`` would take the id of any project's environment for that environment."""
        ids = {item.id for item in self._site.registry.list()} if self._site.registry else set()
        if {branch, environment_id(project, branch)} & ids or branch in caller.projects[project].branches:
            raise Refused(HTTPStatus.CONFLICT, f"there is an environment {branch}", "choose another name")

    def _start(self, caller: Caller, order: ActionRequest, request: str) -> str:
        place, now = order.place, time.time()
        branch = order.values["name"] if order.name == BRANCH else place.branch
        record = Record(
            id=new_name(now),
            kind=order.form.slug,
            project=place.project,
            branch=branch,
            environment=environment_id(place.project, branch) if order.name == BRANCH else place.id,
            old="",
            new="",
            # Git's hook knows no groups. The role was checked here, for each branch of this one command.
            by=Administrator(caller.person) if caller.credential.groups else caller.person,
            state=RUNNING,
            began=now,
            what=order.what,
            token=caller.token,
            request=request,
        )
        self._audit.note(caller, f"{branch}: {order.what}", place.project, record.id)
        words = [*self._site.program, *order.words()]
        ended = place.watch.refresh if place.watch else lambda: None
        runner.start(self._site.activities, record, words, order.piped, scoped=self._site.scoped, ended=ended)
        return record.id


def _need_consent(order: ActionRequest, plan: Data | None, digest: object, confirm: object) -> None:
    if plan and plan["refusals"]:
        raise Refused(HTTPStatus.CONFLICT, plan["refusals"][0]["reason"], plan["refusals"][0]["next"], plan)
    if plan and not digest:
        raise Refused(
            HTTPStatus.PRECONDITION_REQUIRED, "this changes a cluster", "read the plan, and send its digest", plan
        )
    if plan and digest != plan["digest"]:
        raise Refused(HTTPStatus.PRECONDITION_FAILED, "the plan has changed meanwhile", "read it again", plan)
    if order.form.typed and confirm != order.place.branch:
        raise Refused(
            HTTPStatus.BAD_REQUEST,
            "this replaces or removes data",
            f"confirm it with the name {order.place.branch}",
            plan,
        )
