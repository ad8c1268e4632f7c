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
from trivet.changes.rollout.rotations import refuse
from trivet.changes.run.stop import StopRequest
from trivet.errors import BuildError, InputError, LeaseHeld, TrivetError
from trivet.machines.ansible import load_environment
from trivet.model import Environment
from trivet.model.roles import CONTRIBUTOR, PERSON_VARIABLE, from_variable
from trivet.operations.build_settings import build_settings
from trivet.operations.deploy import planned
from trivet.operations.integration import here
from trivet.push import activity, messages, ref_checks, repository
from trivet.push.activity import Activity, Record, activities
from trivet.push.client import Client
from trivet.push.queue import Queue, overtaken
from trivet.push.refs import BRANCH, Push, push_of, refs_of
from trivet.push.settings import ACTIVITIES, CONVERGE, Project, read_settings

__all__ = ["Client", "ClientGone", "Output", "Record", "pusher", "receive"]


class ClientGone(TrivetError):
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
        """Send a line. Raise ClientGone if the client has disconnected and the push can still be canceled."""
        if self.gone:
            return
        try:
            self.write(line)
        except OSError as error:
            self.gone = True
            if not self.committed:
                raise ClientGone("the client disconnected") from error


def pusher() -> str:
    """Return the user or administrator who is pushing or merging."""
    return from_variable(os.environ.get(PERSON_VARIABLE, ""))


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
        refs = refs_of(lines)
        for ref in refs:
            project.need(by, CONTRIBUTOR, ref.name.removeprefix(BRANCH))
        push = push_of(refs, project)
        ref_checks.refuse(project.repository, refs, quarantine)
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
    return _Receipt(project, push, record, output, settings.queue_seconds).taken(quarantine)


class _Receipt:
    """Handles one push."""

    def __init__(self, project: Project, push: Push, kept: Activity, output: Output, seconds: float) -> None:
        self._project = project
        self._push = push
        self._kept = kept
        self._output = output
        self._objects = ""
        self._queue = Queue(ACTIVITIES, push.environment, seconds, kept.line)

    def taken(self, quarantine: str) -> bool:
        """Deploy the push, report and record the result, and return whether it succeeded."""
        try:
            with repository.opened(self._project.repository, quarantine) as objects:
                self._objects = str(objects)
                self._through(objects)
        except TrivetError as error:
            return self._failed(error)
        except BaseException as error:
            self._kept.end(activity.FAILED, f"{type(error).__name__}: {error}")
            raise
        result = f"{self._project.branches.get(self._push.branch, self._push.branch)} now runs {self._push.new[:7]}"
        self._kept.line(result)
        self._kept.end(activity.DONE, result)
        return True

    def _failed(self, error: TrivetError) -> bool:
        # A failed build has already logged its cause. Its error adds only a log path, which the pusher cannot access.
        if not isinstance(error, BuildError):
            self._kept.line(f"E: Error: {error.message}")
            if error.next_command:
                self._kept.line(f"  next: {error.next_command.replace(self._objects, '.')}")
        if self._output.committed:
            state, result = activity.FAILED, f"Push failed: {self._push.branch} was not updated"
        else:
            state = activity.REFUSED
            result = f"Push refused: nothing was changed, {self._push.environment} keeps its active release"
        self._kept.line(result)
        self._kept.end(state, f"{result}: {error.message}")
        return False

    def _through(self, objects: Path) -> None:
        push, log = self._push, self._kept.line
        if push.branch not in self._project.branches:
            self._own_environment(objects)
            return
        environment = _environment(push)
        log("Validating submodules")
        with Source(objects, ref=push.new).opened(environment, log) as project:
            log(f"Processing activity: {self._kept.record.by} pushed to {push.branch[:1].upper()}{push.branch[1:]}")
            count = repository.commits(objects, push.old, push.new)
            log(f"    Found {count} new commit{'' if count == 1 else 's'}" if count else "    Found no new commits")
            with self._queue.turn(self._kept.record.id):
                self._refuse_overtaken()
                self._deploy(environment, project)

    def _own_environment(self, objects: Path) -> None:
        """Deploy the branch to its own branch environment on this machine."""
        push, log = self._push, self._kept.line
        log(f"Processing activity: {self._kept.record.by} pushed to {push.branch}")
        with self._queue.turn(self._kept.record.id):
            self._refuse_overtaken()
            source = Source(objects, ref=push.new)
            environment = here().push(self._project.name, push.branch, source, log, begin=self._begin)
        log("  Environment routes")
        log(f"    http://{environment.host}/ is served by application `{environment.application}`")

    def _begin(self) -> None:
        self._output.committed = True
        self._kept.line(f"Redeploying environment {self._push.branch}")

    def _refuse_overtaken(self) -> None:
        push = self._push
        if other := overtaken(self._kept.record, activities(ACTIVITIES, push.environment)):
            raise InputError(
                f"{other.by} pushed {other.new[:7]} to {push.branch} in the meantime", "git pull, and push again"
            )

    def _deploy(self, environment: Environment, opened: CheckedProject) -> None:
        with Deploys(environment) as deploys:
            while True:
                self._queue.until(deploys.holder)
                try:
                    self._live(environment, deploys, opened)
                    return
                except LeaseHeld:
                    # Another run acquired the lease after the last check.
                    if self._output.committed:
                        raise

    def _live(self, environment: Environment, deploys: Deploys, opened: CheckedProject) -> None:
        log, push = self._kept.line, self._push
        settings = build_settings(environment, self._project.name)
        built = planned(environment, deploys, opened, settings, lambda line: log(f"    {line}"))
        refuse(built.plan)
        log(f"Redeploying environment {push.environment}")
        listener = messages.Deploying(built.plan.application, log)
        bound = deploys.bound(listener, StopRequest())
        self._output.committed = True
        report = bound.apply(built.plan, built.composed, built.release)
        for line in messages.configuration(opened.project, [opened.application, *opened.beside]):
            log(line)
        for line in messages.routes(opened.project, environment.domains, environment.branch):
            log(line)
        for node, reason in report.lost.items():
            log(f"  W: {node} became unreachable ({reason}); it will activate the release when it is back")


def _environment(push: Push) -> Environment:
    """Load the environment that the branch deploys to. Its inventory may not be on this machine yet."""
    try:
        return load_environment(push.environment)
    except InputError as error:
        raise InputError(
            f"the environment of {push.branch} cannot be loaded on the grid machine: {error.message}",
            CONVERGE.replace("ENV", push.environment),
        ) from error


def receive_from_hook(project: str) -> bool:
    """Deploy the refs that Git's pre-receive hook gets on standard input. Return whether they may be updated."""
    quarantine = os.environ.get("GIT_QUARANTINE_PATH", "")
    return receive(project, sys.stdin, by=pusher(), quarantine=quarantine, output=Output(Client().write))
