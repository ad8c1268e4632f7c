# SPDX-License-Identifier: GPL-3.0-or-later
"""What builds for an environment, or for a project of the grid machine, are given beside the tree."""

from __future__ import annotations

from trivet.machines.ansible import has_inventory, load_environment
from trivet.machines.ansible.variables import PLAIN, SENSITIVE, given
from trivet.model import Environment
from trivet.model.package_sources import php_source
from trivet.node.specs.database import SERIES
from trivet.push.settings import FILE, read_settings
from trivet.release.build import BuildSettings
from trivet.release.project.variables import for_builds
from trivet.release.runtime.magento import allows_unlisted


def build_settings(environment: Environment, project: str = "") -> BuildSettings:
    """The settings of a build for an environment, with its variables of builds.

    Args:
        project: its name, unless that is the environment's.

    Raises:
        InputError: the variables are no dictionary of plain values.
    """
    return BuildSettings(
        project=project or environment.name,
        variables=for_builds(given(environment, PLAIN)),
        secrets=for_builds(given(environment, SENSITIVE)),
        php_source=php_source(environment.variables, environment.inventory),
        unlisted_database=environment.terms[SERIES] if allows_unlisted(environment.variables) else "",
        nodejs_mirror=str(environment.variables.get("nodejs_mirror") or ""),
    )


def project_settings(name: str) -> BuildSettings:
    """The settings of a build for a branch of a project that has no inventory.

    Its variables are those of the first environment that a branch of the project goes to: they need the same packages.

    Raises:
        InputError: the inventory of that environment is wrong.
    """
    environment = first_environment(name)
    return build_settings(environment, name) if environment else BuildSettings(project=name)


def first_environment(project: str) -> Environment | None:
    """The first environment that a branch of a project goes to; None if this machine has no inventory of any.

    Raises:
        InputError: the inventory of that environment is wrong.
    """
    projects = read_settings().projects if FILE.is_file() else {}
    for environment in projects[project].branches.values() if project in projects else ():
        # Each brings its own to this machine, by its first converge.
        if has_inventory(environment):
            return load_environment(environment)
    return None
