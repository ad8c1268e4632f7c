# SPDX-License-Identifier: GPL-3.0-or-later
"""The pre-receive hook: build and deploy a push, and accept or reject it."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

from trivet.changes.deploy import Deploys, Source
from trivet.changes.deploy.source import CheckedProject
from trivet.changes.rollout.rotations import raise_if_refused
from trivet.changes.run.stop import StopRequest
from trivet.errors import BuildError, InputError, LeaseHeld, TrivetError
from trivet.machines.ansible import load_environment
from trivet.model import Environment
from trivet.model.roles import CONTRIBUTOR, USER_VARIABLE, decode_user
from trivet.operations.build_settings import build_settings
from trivet.operations.deploy import build_and_plan_checked
from trivet.operations.integration import local_integration
from trivet.push import activity, messages, ref_checks, repository
from trivet.push.activity import Activity, Record, activities
from trivet.push.client import Client
from trivet.push.preview_store import check_not_reserved
from trivet.push.queue import Queue, find_superseding_push
from trivet.push.refs import BRANCH, Push, parse_refs, resolve_push
from trivet.push.settings import ACTIVITIES, CONVERGE_HINT, Project, read_settings

__all__ = ["Client", "ClientDisconnected", "Output", "Record", "pusher", "receive"]


class ClientDisconnected(TrivetError):
    """The client disconnected before anything was changed."""


@dataclass(slots=True)
class Output:
    """Sends the log of a push to the client while it is connected.

    Attributes:
        write: Sends a line. Raises OSError if the client has disconnected.
        committed: The deploy has started, so a disconnect no longer cancels it.
    """

    write: Callable[[str], None]
    committed: bool = False
    gone: bool = False

    def __call__(self, line: str) -> None:
        """Send a line. Raise ClientDisconnected if the client is gone and the push can still be canceled."""
        if self.gone:
            return
        try:
            self.write(line)
        except OSError as error:
            self.gone = True
            if not self.committed:
                raise ClientDisconnected("the client disconnected") from error


def pusher() -> str:
    """Return the user or administrator who is pushing or merging."""
    return decode_user(os.environ.get(USER_VARIABLE, ""))


def receive(name: str, lines: Iterable[str], *, by: str, quarantine: str, output: Output) -> bool:
    """Build and deploy a push, and return whether its refs may be updated.

    Args:
        name: The project.
        lines: The input of Git's ``pre-receive`` hook.
        by: The name of the pusher's key, or an administrator.
        quarantine: The directory with the pushed objects.
        output: Receives the log. Its last line is the result.
    """
    settings = read_settings()
    try:
        project = settings.project(name)
        refs = parse_refs(lines)
        for ref in refs:
            project.require_role(by, CONTRIBUTOR, ref.name.removeprefix(BRANCH))
        push = resolve_push(refs, project)
        if push is not None and push.branch not in project.branches:
            check_not_reserved(name, push.branch)
        ref_checks.check_refs(project.repository, refs, quarantine)
    except TrivetError as error:
        output(f"E: {error.message}")
        if error.next_command:
            output(f"  next: {error.next_command}")
        output("Push refused: nothing was changed")
        return False
    if push is None:
        output("Nothing to deploy: the push updates no branch of an environment")
        return True
    record = Activity.begin(ACTIVITIES, output, kind="push", project=name, push=push, by=by)
    return _PushHandler(project, push, record, output, settings.queue_seconds).run(quarantine)


class _PushHandler:
    def __init__(self, project: Project, push: Push, record: Activity, output: Output, queue_seconds: float) -> None:
        self._project = project
        self._push = push
        self._activity = record
        self._output = output
        self._objects = ""
        self._queue = Queue(ACTIVITIES, push.environment, queue_seconds, record.line)

    def run(self, quarantine: str) -> bool:
        """Deploy the push, report and record the result, and return whether it succeeded."""
        try:
            with repository.open_objects(self._project.repository, quarantine) as objects:
                self._objects = str(objects)
                self._process(objects)
        except TrivetError as error:
            return self._report_failure(error)
        except BaseException as error:
            self._activity.end(activity.FAILED, f"{type(error).__name__}: {error}")
            raise
        result = f"{self._project.branches.get(self._push.branch, self._push.branch)} now runs {self._push.new[:7]}"
        self._activity.line(result)
        self._activity.end(activity.DONE, result)
        return True

    def _report_failure(self, error: TrivetError) -> bool:
        # A failed build has already logged its cause. Its error adds only a log path, which the pusher cannot access.
        if not isinstance(error, BuildError):
            self._activity.line(f"E: Error: {error.message}")
            if error.next_command:
                self._activity.line(f"  next: {error.next_command.replace(self._objects, '.')}")
        if self._output.committed:
            state, result = activity.FAILED, f"Push failed: {self._push.branch} was not updated"
        else:
            state = activity.REFUSED
            result = f"Push refused: nothing was changed, {self._push.environment} keeps its active release"
        self._activity.line(result)
        self._activity.end(state, f"{result}: {error.message}")
        return False

    def _process(self, objects: Path) -> None:
        push, log = self._push, self._activity.line
        if push.branch not in self._project.branches:
            self._deploy_branch_environment(objects)
            return
        environment = _load_target_environment(push)
        log("Validating submodules")
        with Source(objects, ref=push.new).opened(environment, log) as project:
            log(f"Processing activity: {self._activity.record.by} pushed to {push.branch[:1].upper()}{push.branch[1:]}")
            count = repository.count_commits(objects, push.old, push.new)
            log(f"    Found {count} new commit{'' if count == 1 else 's'}" if count else "    Found no new commits")
            with self._queue.lock(self._activity.record.id):
                self._reject_if_superseded()
                self._deploy(environment, project)

    def _deploy_branch_environment(self, objects: Path) -> None:
        push, log = self._push, self._activity.line
        log(f"Processing activity: {self._activity.record.by} pushed to {push.branch}")
        with self._queue.lock(self._activity.record.id):
            self._reject_if_superseded()
            source = Source(objects, ref=push.new)
            environment = local_integration().push(self._project.name, push.branch, source, log, begin=self._begin)
        log("  Environment routes")
        log(f"    http://{environment.host}/ is served by application `{environment.application}`")

    def _begin(self) -> None:
        self._output.committed = True
        self._activity.line(f"Redeploying environment {self._push.branch}")

    def _reject_if_superseded(self) -> None:
        push = self._push
        if other := find_superseding_push(self._activity.record, activities(ACTIVITIES, push.environment)):
            raise InputError(
                f"{other.by} pushed {other.new[:7]} to {push.branch} in the meantime", "git pull, and push again"
            )

    def _deploy(self, environment: Environment, project: CheckedProject) -> None:
        with Deploys(environment) as deploys:
            while True:
                self._queue.wait_for(deploys.holder)
                try:
                    self._build_and_activate(environment, deploys, project)
                    return
                except LeaseHeld:
                    # Another run acquired the lease after the last check.
                    if self._output.committed:
                        raise

    def _build_and_activate(self, environment: Environment, deploys: Deploys, project: CheckedProject) -> None:
        log, push = self._activity.line, self._push
        settings = build_settings(environment, self._project.name)
        built = build_and_plan_checked(environment, deploys, project, settings, lambda line: log(f"    {line}"))
        raise_if_refused(built.plan)
        log(f"Redeploying environment {push.environment}")
        listener = messages.DeployLogger(built.plan.application, log)
        bound = deploys.bound(listener, StopRequest())
        self._output.committed = True
        report = bound.apply(built.plan, built.composed, built.release)
        for line in messages.configuration_lines(project.project, [project.application, *project.beside]):
            log(line)
        for line in messages.route_lines(project.project, environment.domains, environment.branch):
            log(line)
        for node, reason in report.lost.items():
            log(f"  W: {node} became unreachable ({reason}); it will activate the release when it is back")


def _load_target_environment(push: Push) -> Environment:
    """Load the environment that the branch deploys to. Its inventory may not be on this machine yet."""
    try:
        return load_environment(push.environment)
    except InputError as error:
        raise InputError(
            f"the environment of {push.branch} cannot be loaded on the grid machine: {error.message}",
            CONVERGE_HINT.replace("ENV", push.environment),
        ) from error


def receive_from_hook(project: str) -> bool:
    """Deploy the refs that Git's pre-receive hook gets on standard input. Return whether they may be updated."""
    quarantine = os.environ.get("GIT_QUARANTINE_PATH", "")
    return receive(project, sys.stdin, by=pusher(), quarantine=quarantine, output=Output(Client().write))
