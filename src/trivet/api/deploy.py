# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploys: from a folder, a commit or a release to a live application, and the way back."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from trivet.api.build_settings import build_settings
from trivet.changes.deploy import WHAT_HAPPENS, DeployPlan, DeployReport, Deploys, DeployStep, Source
from trivet.changes.deploy.compose import Composed
from trivet.changes.deploy.fetch import built_source
from trivet.changes.deploy.source import Opened, release_store
from trivet.changes.deploy.supported import check_database
from trivet.machines.ansible.variables import variables_of
from trivet.model import Environment
from trivet.node.services.proxy.hold import REQUEST_SECONDS
from trivet.release.build import BuildSettings, Release, Store

__all__ = [
    "PATIENCE_SECONDS",
    "WHAT_HAPPENS",
    "BuildSettings",
    "DeployPlan",
    "DeployReport",
    "DeployStep",
    "Deploys",
    "Ready",
    "Release",
    "Source",
    "Store",
    "built_source",
    "planned",
    "ready",
    "release_store",
    "releases",
    "variables_of",
]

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
    opened: Opened,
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


def releases(environment: Environment) -> dict[str, dict[str, Any]]:
    """Releases and instances of each node that answers."""
    with Deploys(environment) as deploys:
        return deploys.listed()
