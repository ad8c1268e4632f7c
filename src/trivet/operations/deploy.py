# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploys: from a folder, a commit or a release to a live application, and the way back."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from trivet.changes.deploy import DeployPlan, DeployReport, Deploys, Source
from trivet.changes.deploy.compose import Composed
from trivet.changes.deploy.database_compatibility import check_database
from trivet.changes.deploy.fetch import built_source
from trivet.changes.deploy.source import CheckedProject
from trivet.changes.rollout.rotations import refuse
from trivet.changes.run.events import Listener, log_to, unheard
from trivet.changes.run.stop import StopRequest
from trivet.machines.ansible.variables import variables_of
from trivet.model import Environment
from trivet.node.services.proxy.hold import REQUEST_SECONDS
from trivet.operations.build_settings import build_settings
from trivet.operations.load_test import reported
from trivet.release.build import BuildSettings, Release

PATIENCE_SECONDS = REQUEST_SECONDS + 10.0
"""How long a customer of the probe waits beside a deploy: a request that is held is answered late, and did not fail."""

Say = Callable[[str], None]
"""Takes a line of the log."""


@dataclass(frozen=True, slots=True)
class Ready:
    """A deploy that is built and planned.

    Attributes:
        plan: what would be done; with refusals when it is not to be done now.
    """

    plan: DeployPlan
    composed: Composed
    release: Release


@contextmanager
def ready(
    environment: Environment,
    deploys: Deploys,
    source: Source,
    say: Say,
    *,
    leave_data: bool = False,
    full: bool = False,
) -> Iterator[Ready]:
    """Check the project, build its release and plan the deploy. Nothing of the environment is touched.

    Args:
        leave_data: the release may leave data of the one that serves behind unused.
        full: requests wait for the deploy hook, and nothing of it is left out.
        say: takes each line of the log.

    Raises:
        TrivetError: the files are wrong, the release cannot be built, or the environment cannot run it.
    """
    with source.opened(environment, say) as opened:
        settings = build_settings(environment)
        made = planned(environment, deploys, opened, settings, say, leave_data=leave_data)
        yield replace(made, plan=replace(made.plan, hold="always")) if full else made


def planned(
    environment: Environment,
    deploys: Deploys,
    opened: CheckedProject,
    settings: BuildSettings,
    say: Say,
    *,
    leave_data: bool = False,
) -> Ready:
    """Build the release of a checked project and plan the deploy. Nothing of the environment is touched.

    Args:
        say: takes each line of the build's log.

    Raises:
        TrivetError: the release cannot be built, or the environment cannot run it.
    """
    custom = variables_of(environment)
    deploys.check()
    release = opened.release(environment, settings, say)
    beside = opened.releases_beside(settings, say)
    for one in (release, *beside):
        check_database(one, environment.terms, environment.name)
    composed = deploys.composed(opened, release, custom, beside)
    opened.keep(release, beside)
    return Ready(deploys.plan(opened, release, composed, leave_data=leave_data), composed, release)


class PreparedDeploy:
    """A deploy that is built and planned. Nothing has been changed yet.

    Attributes:
        plan: Its steps, warnings and failed preconditions.
    """

    def __init__(self, environment: Environment, deploys: Deploys, built: Ready) -> None:
        self._environment, self._deploys, self._built = environment, deploys, built
        self.plan = built.plan

    def apply(self, *, listener: Listener = unheard, stop: StopRequest | None = None) -> DeployReport:
        """Activate the release, unless a precondition has failed."""
        refuse(self.plan)
        return _reported(
            self._environment,
            self._deploys,
            lambda deploys: deploys.apply(self.plan, self._built.composed, self._built.release),
            listener,
            stop,
        )


@contextmanager
def prepare(
    environment: Environment,
    source: str | None,
    listener: Listener,
    *,
    application: str = "",
    release: str = "",
    leave_data: bool = False,
    full: bool = False,
) -> Iterator[PreparedDeploy]:
    """Prepare the deploy of a built release, else of a folder or commit, else of the active release."""
    log = log_to(listener)
    with Deploys(environment) as deploys:
        if release or source is None:
            origin = built_source(environment, release or deploys.serving(), log)
        else:
            origin = Source.named(source, application)
        with ready(environment, deploys, origin, log, leave_data=leave_data, full=full) as built:
            yield PreparedDeploy(environment, deploys, built)


def rollback(environment: Environment, instance: str, listener: Listener, stop: StopRequest | None) -> DeployReport:
    """Activate an earlier instance; by default the previous one."""
    with Deploys(environment) as deploys:
        return _reported(environment, deploys, lambda bound: bound.rollback(instance), listener, stop)


def check_resumable(environment: Environment) -> None:
    """Raise InputError unless a deploy was interrupted."""
    Deploys(environment).check_open()


def resume(environment: Environment, listener: Listener, stop: StopRequest | None) -> DeployReport:
    """Continue an interrupted deploy."""
    with Deploys(environment) as deploys:
        return _reported(environment, deploys, Deploys.resume, listener, stop)


def _reported(
    environment: Environment,
    deploys: Deploys,
    work: Callable[[Deploys], DeployReport],
    listener: Listener,
    stop: StopRequest | None,
) -> DeployReport:
    return reported(environment, lambda inner: work(deploys.bound(inner, stop or StopRequest())), listener=listener)


def releases(environment: Environment) -> dict[str, dict[str, Any]]:
    """Releases and instances of each node that answers."""
    with Deploys(environment) as deploys:
        return deploys.listed()
