# SPDX-License-Identifier: GPL-3.0-or-later
"""The log messages of a push, worded and ordered as in Magento Cloud's documentation."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from trivet.changes.deploy import DeployStep
from trivet.changes.run.events import Event, LeaseEvent, Noted, Progressed, Replanned, StepStarted
from trivet.release.project import Project
from trivet.release.project.application import Application
from trivet.release.runtime.routes import environment_routes

HOOK_STEPS = (DeployStep.STATIC, DeployStep.HOOK, DeployStep.POST_DEPLOY)


class DeployLogger:
    def __init__(self, application: str, on_line: Callable[[str], None]) -> None:
        self._on_line = on_line
        self._step = ""
        self._step_messages = {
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
                if event.step in self._step_messages:
                    self._on_line(f"  {self._step_messages[DeployStep(event.step)]}")
            case Progressed():
                # Hook output comes from the application, so it gets no node prefix.
                self._on_line(f"    {event.text}" if self._step in HOOK_STEPS else f"    {event.node}: {event.text}")
            case Noted() | LeaseEvent():
                self._on_line(f"  {event.text}")
            case Replanned():
                self._on_line(f"  {event.reason}")


def configuration_lines(project: Project, applications: Sequence[Application]) -> Iterator[str]:
    yield "  Environment configuration"
    for application in applications:
        yield f"    {application.name} (type: {application.runtime}:{application.version}{_disk(application.disk_mb)})"
    for service in project.services:
        yield f"    {service.id} (type: {service.type}:{service.version}{_disk(service.disk_mb)})"


def _disk(megabytes: int | None) -> str:
    return f", disk: {megabytes}" if megabytes else ""


def route_lines(project: Project, domains: Sequence[str], environment: str) -> Iterator[str]:
    yield "  Environment routes"
    for route in environment_routes(project, domains, environment):
        if route.type == "redirect":
            yield f"    {route.url} redirects to {route.to}"
        else:
            yield f"    {route.url} is served by application `{route.upstream.partition(':')[0]}`"
