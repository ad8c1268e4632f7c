# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the Debian release, package sources and service versions of a new environment for a project."""

from __future__ import annotations

from typing import Any

from trivet.errors import InputError
from trivet.model.package_sources import DATABASE_SOURCE, PHP_SOURCE, PHP_VERSIONS, preset_has_series
from trivet.node.specs import database, debian, php, rabbitmq, search, solr
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.release.project.application import Application
from trivet.release.project.check import Project
from trivet.release.project.shop.packages import Packages
from trivet.release.project.shop.recipe import usable_php
from trivet.release.project.shop.versions import Supported

SWITCHES = {"rabbitmq": rabbitmq.ENABLED, "solr": solr.ENABLED}


def platform_settings(project: Project, release_name: str | None) -> dict[str, Any]:
    """Return the inventory variables that suit a valid project.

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
    releases = [debian.RELEASES[release_name]] if release_name else list(debian.RELEASES.values())[::-1]
    supported = next((shop.supported for shop in project.packages.values() if shop.product), Supported())
    choices = [(release, _settings_on(release, project, applications, supported)) for release in releases]

    def drawbacks(choice: tuple[debian.Release, dict[str, Any]]) -> tuple[bool, bool]:
        release, settings = choice
        series = settings.get(database.SERIES.name, release.mariadb)
        return series not in (supported.mariadb or (series,)), bool(settings.keys() & {PHP_SOURCE, DATABASE_SOURCE})

    return min(choices, key=drawbacks)[1]


def _settings_on(
    release: debian.Release, project: Project, applications: list[Application], supported: Supported
) -> dict[str, Any]:
    settings: dict[str, Any] = {DEBIAN_RELEASE.name: release.name}
    if not all(_runs_on(release, project, application) for application in applications):
        settings[PHP_SOURCE] = "sury"
    offered = [series for series in supported.mariadb if preset_has_series(series, release)]
    if offered and release.mariadb not in offered:
        settings |= {database.SERIES.name: offered[-1], DATABASE_SOURCE: "mariadb"}
    if supported.opensearch and release.opensearch.partition(".")[0] not in supported.opensearch:
        settings[search.VERSION.name] = debian.BOOKWORM.opensearch
    related = {item.service for application in applications for item in application.relationships}
    kinds = {service.type for service in project.services if service.id in related and not project.generated}
    return settings | {switch.name: True for kind, switch in SWITCHES.items() if kind in kinds}


def _runs_on(release: debian.Release, project: Project, application: Application) -> bool:
    """Return whether Debian's own packages supply a supported PHP version and all extensions."""
    packages = project.packages.get(application.name, Packages())
    if project.generated:
        listed = packages.supported.php or (release.php,)
        has_php = release.php in listed and bool(usable_php(packages, [release.php]))
    else:
        has_php = application.version == release.php
    states = (php.availability(name, release.php, from_source=False) for name in application.extensions)
    return has_php and php.Availability.UNAVAILABLE not in states
