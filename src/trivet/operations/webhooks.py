# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings with which GitHub or GitLab deliver pushes to this machine."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.errors import InputError
from trivet.operations.integration import local_integration, resolve_project
from trivet.operations.serializable import Serializable
from trivet.push.settings import CONVERGE_HINT, FILE, read_settings
from trivet.push.webhook import SECRETS_DIRECTORY, webhook_address


@dataclass(frozen=True, slots=True)
class Webhook(Serializable):
    """A project's webhook and deploy key.

    Attributes:
        address: The URL that GitHub or GitLab sends push events to.
        secret: GitHub's *Secret*, GitLab's *Secret token*.
        deploy_key: The public key to add to the repository's deploy keys. It needs only read access.
    """

    project: str
    origin: str
    address: str
    secret: str
    deploy_key: str


def webhook_of(name: str) -> Webhook:
    """Return the webhook of a project, given by its name or an environment's. An empty name selects the only one."""
    if not FILE.is_file():
        raise InputError(
            "specify an environment: projects are stored on its grid machine", "trivet project webhook ENV"
        )
    settings = read_settings()
    project = settings.project(resolve_project(local_integration(), name))
    if not project.origin:
        raise InputError(
            f"{project.name} has no upstream repository: set trivet_projects.{project.name}.origin", CONVERGE_HINT
        )
    secret, key = SECRETS_DIRECTORY / project.name, SECRETS_DIRECTORY / f"{project.name}.key.pub"
    return Webhook(
        project=project.name,
        origin=project.origin,
        address=webhook_address(settings.domain, project.name),
        secret=secret.read_text(encoding="ascii").strip(),
        deploy_key=key.read_text(encoding="ascii").strip(),
    )
