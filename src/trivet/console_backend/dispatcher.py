# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn an action request into an activity, after checking role, arguments, plan and confirmation, in that order."""

from __future__ import annotations

import json
import threading
import time
from dataclasses import dataclass, field
from http import HTTPStatus

from trivet.branches.names import environment_id
from trivet.console_backend import runner
from trivet.console_backend.action import ActionRequest
from trivet.console_backend.approvals import Approvals
from trivet.console_backend.audit import Audit
from trivet.console_backend.caller import Caller
from trivet.console_backend.config import Site
from trivet.console_backend.credentials import DAY_SECONDS, hashed
from trivet.console_backend.environments import Environments, EnvironmentView
from trivet.console_backend.history import History
from trivet.console_backend.plans import plan_of
from trivet.console_backend.wire import Data, Refused
from trivet.errors import InputError
from trivet.model.action_table import ACTIONS, BRANCH, FORMS
from trivet.model.roles import Administrator
from trivet.push.activity import RUNNING, Record, new_activity_id

MAX_RUNNING = 10
"""Maximum number of running activities per user."""


@dataclass(frozen=True, slots=True)
class Dispatcher:
    """Validates and starts actions, one at a time for each user."""

    site: Site
    environments: Environments
    history: History
    audit: Audit
    approvals: Approvals
    user_locks: dict[str, threading.Lock] = field(default_factory=dict)

    def begin(self, caller: Caller, environment: str, verb: str, values: Data, once: str) -> Data:
        """Start an activity, and return its description.

        Args:
            verb: The slug of the action's form.
            values: Its arguments and, where required, the plan's ``digest`` and the typed name in ``confirm``.
            once: An idempotency key, valid for a day; empty to always start a new activity.
        """
        arguments = dict(values)
        digest, confirm = arguments.pop("digest", ""), arguments.pop("confirm", "")
        key = hashed(json.dumps([caller.credential.id, once]))[:32]
        # The idempotency key is never stored, and salts this hash so that sensitive values cannot be guessed from it.
        request = (
            f"{key}:{hashed(json.dumps([once, environment, verb, arguments], sort_keys=True))[:32]}" if once else ""
        )
        with self.user_locks.setdefault(caller.credential.person, threading.Lock()):
            activities = [item for item in self.history.records() if item.by == caller.person]
            for earlier in activities:
                if once and earlier.request.startswith(key) and time.time() - earlier.began < DAY_SECONDS:
                    if earlier.request != request:
                        raise Refused(
                            HTTPStatus.CONFLICT,
                            "this form or Idempotency-Key was already used for a different request",
                            "reload the form, or send a new key",
                        )
                    return self.history.get(caller, earlier.id)
            action = self._validate(caller, self.environments.find(caller, environment), verb, arguments)
            if sum(item.state == RUNNING for item in activities) >= MAX_RUNNING:
                raise Refused(
                    HTTPStatus.TOO_MANY_REQUESTS,
                    f"you already have {MAX_RUNNING} running activities",
                    "wait for one to finish",
                )
            _require_confirmation(action, plan_of(self.site.program, caller, action), digest, confirm)
            self.approvals.require(caller, action, digest)
            return self.history.get(caller, self._start(caller, action, request))

    def _validate(self, caller: Caller, view: EnvironmentView, slug: str, arguments: Data) -> ActionRequest:
        names = [name for name, form in FORMS.items() if form.slug == slug]
        if not names:
            raise Refused(HTTPStatus.NOT_FOUND, f"unknown action: {slug[:40]}", "see /api/v1/openapi.json")
        traits = self.environments.traits(view)
        name = next((name for name in names if FORMS[name].takes in traits), names[0])
        self._require_role(caller, name, view.project, [view.branch])
        if FORMS[name].takes not in traits:
            raise Refused(
                HTTPStatus.CONFLICT, f"{slug} is not available for {view.branch}: it requires {FORMS[name].takes}"
            )
        action = ActionRequest(name, view, FORMS[name].checked(arguments))
        self._require_role(caller, name, view.project, action.branches)
        choices = self.environments.choices(caller, view)
        for item in action.form.arguments:
            if item.among and action.values[item.name] not in ("", *choices[item.among]):
                raise InputError(f"{item.name} must be one of: {', '.join(choices[item.among]) or '(none available)'}")
        if name == BRANCH:
            self._check_name_unused(caller, view.project, action.values["name"])
        return action

    def _require_role(self, caller: Caller, name: str, project: str, branches: list[str]) -> None:
        try:
            for branch in branches:
                caller.require_role(ACTIONS[name].role, project, branch)
        except Refused as refused:
            self.audit.record(caller, f"was refused {FORMS[name].slug}: {refused.message}", project)
            raise

    def _check_name_unused(self, caller: Caller, project: str, branch: str) -> None:
        """Reject a name that is in use. That includes any project's environment IDs, which ``trivet`` also accepts."""
        ids = {item.id for item in self.site.registry.list()} if self.site.registry else set()
        if {branch, environment_id(project, branch)} & ids or branch in caller.projects[project].branches:
            raise Refused(HTTPStatus.CONFLICT, f"environment {branch} already exists", "choose another name")

    def _start(self, caller: Caller, action: ActionRequest, request: str) -> str:
        view, now = action.place, time.time()
        branch = action.values["name"] if action.name == BRANCH else view.branch
        record = Record(
            id=new_activity_id(now),
            kind=action.form.slug,
            project=view.project,
            branch=branch,
            environment=environment_id(view.project, branch) if action.name == BRANCH else view.id,
            old="",
            new="",
            # The Git hook does not know OpenID Connect groups. The role was already checked for each affected branch.
            by=Administrator(caller.person) if caller.credential.groups else caller.person,
            state=RUNNING,
            began=now,
            what=runner.mask_addresses(action.what) if action.changes_guard else action.what,
            token=caller.token,
            request=request,
        )
        self.audit.record(caller, f"{branch}: {action.what}", view.project, record.id)
        command = [*self.site.program, *action.argv()]
        ended = view.watch.refresh if view.watch else lambda: None
        runner.start(
            self.site.activities,
            record,
            command,
            action.piped,
            scoped=self.site.scoped,
            masked=action.changes_guard,
            on_exit=ended,
        )
        return record.id


def _require_confirmation(action: ActionRequest, plan: Data | None, digest: object, confirm: object) -> None:
    if plan and plan["refusals"]:
        raise Refused(HTTPStatus.CONFLICT, plan["refusals"][0]["reason"], plan["refusals"][0]["next"], plan)
    if plan and not digest:
        raise Refused(
            HTTPStatus.PRECONDITION_REQUIRED,
            "this action changes a cluster",
            "review the plan, and send its digest",
            plan,
        )
    if plan and digest != plan["digest"]:
        raise Refused(HTTPStatus.PRECONDITION_FAILED, "the plan has changed", "review the new plan", plan)
    if action.form.typed and confirm != action.place.branch:
        raise Refused(
            HTTPStatus.BAD_REQUEST,
            "this action replaces or removes data",
            f"confirm it with the name {action.place.branch}",
            plan,
        )
