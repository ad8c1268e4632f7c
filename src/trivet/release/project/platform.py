# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the Debian release, package sources and service versions of a new environment for a project."""

from __future__ import annotations

from typing import Any

from trivet.errors import InputError
from trivet.model.package_sources import PHP_SOURCE, PHP_VERSIONS
from trivet.node.contracts import database, debian, php, rabbitmq, search, solr
from trivet.node.contracts.host import DEBIAN_RELEASE
from trivet.release.project.application import Application
from trivet.release.project.check import Project
from trivet.release.project.shop.packages import Packages
from trivet.release.project.shop.recipe import usable_php
from trivet.release.project.shop.versions import ALLOW_UNLISTED, Supported


def platform_settings(project: Project, release_name: str | None) -> dict[str, Any]:
    """The inventory variables for a project without errors.

    Args:
        release_name: The machines' Debian release. By default, the newest one that needs no package source.

    Raises:
        InputError: The project needs a PHP that Trivet does not run.
    """
    applications = [item for item in project.applications if item.runtime == "php"]
    for application in applications:
        if application.version not in PHP_VERSIONS:
            raise InputError(
                f"{application.name} needs PHP {application.version}",
                f"upgrade Magento: Trivet runs PHP {PHP_VERSIONS[0]} to {PHP_VERSIONS[-1]}",
            )
    releases = [debian.RELEASES[release_name]] if release_name else reversed(debian.RELEASES.values())
    choices = [_settings_on(release, project, applications) for release in releases]
    return next((item for item in choices if not item.keys() & {PHP_SOURCE, database.SERIES.name}), choices[0])


def _settings_on(release: debian.Release, project: Project, applications: list[Application]) -> dict[str, Any]:
    settings: dict[str, Any] = {DEBIAN_RELEASE.name: release.name}
    if not all(_runs_on(release, project, application) for application in applications):
        settings[PHP_SOURCE] = "sury"
    shops = project.packages.values()
    supported = next((shop.supported for shop in shops if shop.product), Supported())
    if supported.mariadb and release.mariadb not in supported.mariadb:
        offered = [series for series in supported.mariadb if series in MARIADB_ORG[release.name]]
        if offered:
            settings |= {database.SERIES.name: offered[-1], "database_source": "mariadb"}
        else:
            settings |= {database.SERIES.name: release.mariadb, ALLOW_UNLISTED: True}
    if supported.opensearch and release.opensearch.partition(".")[0] not in supported.opensearch:
        settings[search.VERSION.name] = debian.BOOKWORM.opensearch
    related = {item.service for application in applications for item in application.relationships}
    kinds = {service.type for service in project.services if service.id in related and not project.generated}
    return settings | {switch.name: True for kind, switch in SWITCHES.items() if kind in kinds}


def _runs_on(release: debian.Release, project: Project, application: Application) -> bool:
    """Whether Debian's own packages supply a supported PHP and the extensions."""
    packages = project.packages.get(application.name, Packages())
    if project.generated:
        listed = packages.supported.php or (release.php,)
        has_php = release.php in listed and bool(usable_php(packages, [release.php]))
    else:
        has_php = application.version == release.php
    states = (php.availability(name, release.php, from_source=False) for name in application.extensions)
    return has_php and php.Availability.UNAVAILABLE not in states


SWITCHES = {"rabbitmq": rabbitmq.ENABLED, "solr": solr.ENABLED}
MARIADB_ORG = {"bookworm": ("10.11", "11.4", "11.8"), "trixie": ("11.8",)}
