# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive build settings from an environment's inventory."""

from __future__ import annotations

from trivet.machines.ansible import has_inventory, load_environment
from trivet.machines.ansible.variables import PLAIN, SENSITIVE, variables_under
from trivet.model import Environment
from trivet.model.package_sources import php_source
from trivet.node.specs.database import SERIES
from trivet.push.settings import FILE, read_settings
from trivet.release.build import BuildSettings
from trivet.release.project.variables import for_builds
from trivet.release.runtime.magento import allows_unlisted


def build_settings(environment: Environment, project: str = "") -> BuildSettings:
    """Return the build settings of an environment. ``project`` defaults to the environment's name."""
    return BuildSettings(
        project=project or environment.name,
        variables=for_builds(variables_under(environment, PLAIN)),
        secrets=for_builds(variables_under(environment, SENSITIVE)),
        php_source=php_source(environment.variables, environment.inventory),
        unlisted_database=environment.terms[SERIES] if allows_unlisted(environment.variables) else "",
        nodejs_mirror=str(environment.variables.get("nodejs_mirror") or ""),
    )


def project_settings(name: str) -> BuildSettings:
    """Return the build settings of a branch that has no inventory.

    They come from the project's first environment with an inventory, because its branches need the same packages.
    """
    environment = first_environment(name)
    return build_settings(environment, name) if environment else BuildSettings(project=name)


def first_environment(project: str) -> Environment | None:
    """Return the first environment that the project deploys to and whose inventory is on this machine, or None."""
    projects = read_settings().projects if FILE.is_file() else {}
    for environment in projects[project].branches.values() if project in projects else ():
        # An inventory is copied to this machine by the environment's first converge.
        if has_inventory(environment):
            return load_environment(environment)
    return None
