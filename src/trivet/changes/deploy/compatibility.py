# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that an environment can run a project."""

from __future__ import annotations

from trivet.errors import InputError
from trivet.model import Environment
from trivet.model.package_sources import php_source, php_versions
from trivet.node.contracts import rabbitmq, solr
from trivet.node.contracts.debian import RELEASES
from trivet.node.contracts.host import DEBIAN_RELEASE
from trivet.release.project import Project
from trivet.release.project.application import Application
from trivet.release.runtime.versions import check_versions


def check_runtime(
    environment: Environment, project: Project, application: Application, *, proxied: bool = True
) -> None:
    """Refuse an application that the nodes cannot run.

    Args:
        proxied: whether it is the one whose health page every HAProxy asks for.

    Raises:
        InputError: naming file and key.
    """
    if application.runtime != "php":
        raise InputError(
            f"{application.file}: type is {application.runtime}:{application.version}; "
            f"applications of Staging and Production run on PHP"
        )
    source = php_source(environment.variables, environment.inventory)
    here = php_versions(RELEASES[environment.terms[DEBIAN_RELEASE]], source)
    if application.version not in here:
        raise InputError(
            f"{application.file}: type is php:{application.version}, and {environment.name} has php:{', '.join(here)}",
            "add `php_source: sury` to the inventory",
        )
    related = {item.service for item in application.relationships}
    check_versions((one for one in project.services if one.id in related), environment.terms, environment.name)
    if not environment.terms[rabbitmq.ENABLED] and (queue := _relates_to(project, application, "rabbitmq")):
        raise InputError(
            f"{application.file}: the relationship {queue} is a RabbitMQ, and {environment.name} has none",
            f"set rabbitmq_enabled: true in the inventory, and run trivet converge {environment.label}",
        )
    if not environment.terms[solr.ENABLED] and (search := _relates_to(project, application, "solr")):
        raise InputError(
            f"{application.file}: the relationship {search} is a Solr, and {environment.name} has none",
            f"set solr_enabled: true in the inventory, and run trivet converge {environment.label}",
        )
    asked = environment.application.health_page if environment.application and proxied else None
    if asked is not None and asked != (own := project.own(application.name).health_page):
        raise InputError(
            f".trivet.yaml: health_page of {application.name} is {own}, and every HAProxy of {environment.name} asks "
            f"for {asked}",
            f"set trivet_application.health_page to {own} and run trivet converge {environment.label}",
        )


def _relates_to(project: Project, application: Application, kind: str) -> str | None:
    """The first relationship to a kind of service."""
    kinds = {service.id: service.type for service in project.services}
    return next((item.name for item in application.relationships if kinds.get(item.service) == kind), None)
