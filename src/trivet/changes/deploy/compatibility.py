# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that an environment has the runtime and the services that an application requires."""

from __future__ import annotations

import re
from collections.abc import Iterator

from trivet.errors import InputError
from trivet.model import Environment
from trivet.model.package_sources import PHP_SOURCE, PHP_VERSIONS, php_source, php_versions
from trivet.node.specs import php, rabbitmq, solr
from trivet.node.specs.debian import RELEASES, release_where
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.release.project import Project
from trivet.release.project.application import Application
from trivet.release.project.shop.requirements import PHP_SOURCE_LINE
from trivet.release.project.trivet_yaml import FILE as OWN_FILE
from trivet.release.runtime.versions import version_errors


def check_runtime(
    environment: Environment, project: Project, application: Application, *, proxied: bool = True
) -> None:
    for problem in runtime_problems(environment, project, application, proxied=proxied):
        raise problem


def runtime_problems(
    environment: Environment, project: Project, application: Application, *, proxied: bool = True
) -> Iterator[InputError]:
    """Yield every reason why the nodes cannot run an application. Each message starts with a file name.

    Args:
        proxied: Whether HAProxy checks this application's health page.
    """
    if application.runtime != "php":
        yield InputError(
            f"{application.file}: type is {application.runtime}:{application.version}; "
            "Staging and Production support only PHP applications"
        )
        return
    yield from _php_problems(environment, project, application)
    related = {item.service for item in application.relationships}
    yield from version_errors(
        (service for service in project.services if service.id in related), environment.terms, environment.name
    )
    for kind, name, switch in (("rabbitmq", "RabbitMQ", rabbitmq.ENABLED), ("solr", "Solr", solr.ENABLED)):
        if not environment.terms[switch] and (relationship := _find_relationship(project, application, kind)):
            yield InputError(
                f"{application.file}: the relationship {relationship} needs {name}, but {environment.name} has none",
                f"set {switch.name}: true in the inventory, and run trivet converge {environment.label}",
            )
    checked = environment.application.health_page if environment.application and proxied else None
    if checked is not None and checked != (configured := project.own(application.name).health_page):
        yield InputError(
            f"{OWN_FILE}: health_page of {application.name} is {configured}, but HAProxy on {environment.name} checks "
            f"{checked}",
            f"set trivet_application.health_page to {configured} and run trivet converge {environment.label}",
        )


def available_php(environment: Environment) -> tuple[str, ...]:
    """Return the PHP versions that the nodes can install."""
    source = php_source(environment.variables, environment.inventory)
    return php_versions(RELEASES[environment.terms[DEBIAN_RELEASE]], source)


def _php_problems(environment: Environment, project: Project, application: Application) -> Iterator[InputError]:
    version, available = application.version, available_php(environment)
    source = php_source(environment.variables, environment.inventory)
    change = f"add {version} to `{PHP_SOURCE}.versions` in" if source else f"add `{PHP_SOURCE_LINE}` to"
    add_source = f"{change} the inventory, and run trivet converge {environment.label}"
    if version not in available:
        if project.generated:
            need = f"composer.json: {project.packages[application.name].label} needs php:{version}"
        else:
            need = f"{application.file}: type is php:{version}"
        native = release_where(lambda release: release.php == version)
        yield InputError(
            f"{need}, but {environment.name} has php:{' and php:'.join(available)}"
            + (f"; PHP {version} ships with Debian {native.version}" if native else ""),
            add_source if version in PHP_VERSIONS else _unsupported_php_hint(version, application),
        )
        return
    from_source = source is not None and version in source.versions
    for name in application.extensions:
        # An extension that no source provides is reported by the project check instead.
        needs_source = php.availability(name, version, from_source=True) is php.Availability.PACKAGED
        if needs_source and php.availability(name, version, from_source=from_source) is php.Availability.UNAVAILABLE:
            yield InputError(f"{application.file}: Debian has no extension `{name}` for PHP {version}", add_source)


def _unsupported_php_hint(version: str, application: Application) -> str:
    oldest, newest = PHP_VERSIONS[0], PHP_VERSIONS[-1]
    is_older = [int(part) for part in re.findall(r"\d+", version)] < [int(part) for part in oldest.split(".")]
    remedy = "upgrade Magento" if is_older else f"change `type` in {application.file}"
    return f"{remedy}: Trivet runs PHP {oldest} to {newest}"


def _find_relationship(project: Project, application: Application, kind: str) -> str | None:
    kinds = {service.id: service.type for service in project.services}
    return next((item.name for item in application.relationships if kinds.get(item.service) == kind), None)
