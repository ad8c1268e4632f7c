# SPDX-License-Identifier: GPL-3.0-or-later
"""The log messages of a push, worded and ordered as in Magento Cloud's documentation."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from trivet.changes.deploy import DeployStep
from trivet.changes.run.events import Event, LeaseEvent, Noted, Progressed, Replanned, StepStarted
from trivet.release.project import Project
from trivet.release.project.application import Application
from trivet.release.runtime.routes import concrete

HOOKS = (DeployStep.STATIC, DeployStep.HOOK, DeployStep.POST_DEPLOY)


class Deploying:
    """A listener that writes a deploy's events to the push log."""

    def __init__(self, application: str, say: Callable[[str], None]) -> None:
        self._say = say
        self._step = ""
        self._words = {
            DeployStep.SHIP: "Preparing deployment",
            DeployStep.STATIC: "Preparing static content",
            DeployStep.EXTEND: "Extending the database",
            DeployStep.HOLD: f"Closing service {application}",
            DeployStep.HOOK: f"Executing deploy hook for application {application}",
            DeployStep.SWITCH: f"Opening application {application} and its relationships",
            DeployStep.RELEASE: "Opening environment",
            DeployStep.POST_DEPLOY: f"Executing post-deploy hook for application {application}",
        }

    def __call__(self, event: Event) -> None:
        match event:
            case StepStarted():
                self._step = event.step
                if event.step in self._words:
                    self._say(f"  {self._words[DeployStep(event.step)]}")
            case Progressed():
                # Hook output comes from the application, so it gets no node prefix.
                self._say(f"    {event.text}" if self._step in HOOKS else f"    {event.node}: {event.text}")
            case Noted() | LeaseEvent():
                self._say(f"  {event.text}")
            case Replanned():
                self._say(f"  {event.reason}")


def configuration(project: Project, applications: Sequence[Application]) -> Iterator[str]:
    """Yield the log section that lists the environment's applications and services."""
    yield "  Environment configuration"
    for application in applications:
        yield f"    {application.name} (type: {application.runtime}:{application.version}{_disk(application.disk_mb)})"
    for service in project.services:
        yield f"    {service.id} (type: {service.type}:{service.version}{_disk(service.disk_mb)})"


def _disk(megabytes: int | None) -> str:
    return f", disk: {megabytes}" if megabytes else ""


def routes(project: Project, domains: Sequence[str], environment: str) -> Iterator[str]:
    """Yield the log section that lists the environment's routes."""
    yield "  Environment routes"
    for route in concrete(project, domains, environment):
        if route.type == "redirect":
            yield f"    {route.url} redirects to {route.to}"
        else:
            yield f"    {route.url} is served by application `{route.upstream.partition(':')[0]}`"
