# SPDX-License-Identifier: GPL-3.0-or-later
"""What GitHub or GitLab have to know so that pushes there come to this machine."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any

from trivet.errors import InputError
from trivet.operations.integration import here, project_of
from trivet.push.settings import CONVERGE, FILE, read_settings
from trivet.push.webhook import FOLDER, PATH

__all__ = ["Webhook", "webhook_of"]


@dataclass(frozen=True, slots=True)
class Webhook:
    """A webhook, and the key by which the repository is read.

    Attributes:
        address: that GitHub or GitLab send pushes to.
        secret: GitHub's *Secret*, GitLab's *Secret token*.
        deploy_key: the public half, for the repository's deploy keys; it needs no right to write.
    """

    project: str
    origin: str
    address: str
    secret: str
    deploy_key: str

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return asdict(self)


def webhook_of(name: str) -> Webhook:
    """The webhook of a project of this machine.

    Args:
        name: of the project, or of an environment that it goes to; empty for the only one.

    Raises:
        InputError: there is none, or it follows no other repository.
    """
    if not FILE.is_file():
        raise InputError("name the environment: its grid machine keeps the projects", "trivet project webhook ENV")
    settings = read_settings()
    project = settings.project(project_of(here(), name))
    if not project.origin:
        raise InputError(
            f"{project.name} follows no other repository: set trivet_projects.{project.name}.origin", CONVERGE
        )
    secret, key = FOLDER / project.name, FOLDER / f"{project.name}.key.pub"
    return Webhook(
        project=project.name,
        origin=project.origin,
        address=f"https://{settings.domain}{PATH}{project.name}",
        secret=secret.read_text(encoding="ascii").strip(),
        deploy_key=key.read_text(encoding="ascii").strip(),
    )
