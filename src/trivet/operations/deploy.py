# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploy a directory, commit or existing release, and roll back."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from trivet.changes.deploy import DeployPlan, DeployReport, Deploys, Source
from trivet.changes.deploy.compose import DeployConfiguration
from trivet.changes.deploy.database_compatibility import check_database
from trivet.changes.deploy.fetch import built_source
from trivet.changes.deploy.source import CheckedProject
from trivet.changes.rollout.rotations import raise_if_refused
from trivet.changes.run.events import Listener, ignore_event, log_to
from trivet.changes.run.stop import StopRequest
from trivet.machines.ansible.variables import variables_of
from trivet.model import Environment
from trivet.node.services.proxy.hold import REQUEST_SECONDS
from trivet.operations.build_settings import build_settings
from trivet.operations.load_test import reported
from trivet.release.build import BuildSettings, Release

DEPLOY_TIMEOUT_SECONDS = REQUEST_SECONDS + 10.0
"""The probe's request timeout during a deploy. A held request gets a late response, which is not a failure."""

Log = Callable[[str], None]
"""Called with each log line."""


@dataclass(frozen=True, slots=True)
class PlannedDeploy:
    """A built release and its deploy plan, which may have failed preconditions."""

    plan: DeployPlan
    composed: DeployConfiguration
    release: Release


@contextmanager
def build_and_plan(
    environment: Environment,
    deploys: Deploys,
    source: Source,
    log: Log,
    *,
    leave_data: bool = False,
    full: bool = False,
    skip_unchanged: bool = False,
) -> Iterator[PlannedDeploy]:
    """Check the project, build its release and plan the deploy, without changing the environment.

    Args:
        leave_data: Allow the release to stop using data that the active release uses.
        full: Hold requests during the deploy hook, and skip none of its steps.
        skip_unchanged: Plan no steps if the deploy would only repeat the last one.
    """
    with source.opened(environment, log) as project:
        settings = build_settings(environment)
        built = build_and_plan_checked(
            environment, deploys, project, settings, log, leave_data=leave_data, skip_unchanged=skip_unchanged
        )
        yield replace(built, plan=replace(built.plan, hold="always")) if full else built


def build_and_plan_checked(
    environment: Environment,
    deploys: Deploys,
    project: CheckedProject,
    settings: BuildSettings,
    log: Log,
    *,
    leave_data: bool = False,
    skip_unchanged: bool = False,
) -> PlannedDeploy:
    """Build the release of a checked project and plan the deploy, without changing the environment."""
    variables = variables_of(environment)
    deploys.check()
    release = project.release(settings, log)
    other_releases = project.releases_beside(settings, log)
    for item in (release, *other_releases):
        check_database(item, environment.terms, environment.name)
    composed = deploys.composed(project, release, variables, other_releases)
    project.keep(release, other_releases)
    plan = deploys.plan(project, release, composed, leave_data=leave_data, skip_unchanged=skip_unchanged)
    return PlannedDeploy(plan, composed, release)


class PreparedDeploy:
    """A deploy that is built and planned. Nothing has been changed yet.

    Attributes:
        plan: Its steps, warnings and failed preconditions.
    """

    def __init__(self, environment: Environment, deploys: Deploys, built: PlannedDeploy) -> None:
        self._environment, self._deploys, self._built = environment, deploys, built
        self.plan = built.plan

    def apply(self, *, listener: Listener = ignore_event, stop: StopRequest | None = None) -> DeployReport:
        """Activate the release, unless a precondition has failed."""
        raise_if_refused(self.plan)
        return _run_with_report(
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
    """Prepare a deploy of ``release`` if it is given, else of ``source``, else of the active release."""
    log = log_to(listener)
    with Deploys(environment) as deploys:
        if release or source is None:
            origin = built_source(environment, release or deploys.serving(), log)
        else:
            origin = Source.named(source, application)
        skips = source is not None and not full
        with build_and_plan(
            environment, deploys, origin, log, leave_data=leave_data, full=full, skip_unchanged=skips
        ) as built:
            yield PreparedDeploy(environment, deploys, built)


def rollback(environment: Environment, instance: str, listener: Listener, stop: StopRequest | None) -> DeployReport:
    """Activate an earlier instance; by default the previous one."""
    with Deploys(environment) as deploys:
        return _run_with_report(environment, deploys, lambda bound: bound.rollback(instance), listener, stop)


def check_resumable(environment: Environment) -> None:
    """Raise InputError unless a deploy was interrupted."""
    Deploys(environment).check_open()


def resume(environment: Environment, listener: Listener, stop: StopRequest | None) -> DeployReport:
    with Deploys(environment) as deploys:
        return _run_with_report(environment, deploys, Deploys.resume, listener, stop)


def _run_with_report(
    environment: Environment,
    deploys: Deploys,
    work: Callable[[Deploys], DeployReport],
    listener: Listener,
    stop: StopRequest | None,
) -> DeployReport:
    return reported(environment, lambda inner: work(deploys.bound(inner, stop or StopRequest())), listener=listener)


def releases(environment: Environment) -> dict[str, dict[str, Any]]:
    """Return the releases and instances of each reachable node."""
    with Deploys(environment) as deploys:
        return deploys.listed()
