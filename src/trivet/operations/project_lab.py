# SPDX-License-Identifier: GPL-3.0-or-later
"""The inventory of a lab for a Magento repository, as ``trivet init --project`` writes it."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from trivet.changes.deploy.preflight import check_for
from trivet.errors import InputError
from trivet.machines.ansible.variables import check_value
from trivet.model import Environment
from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, new_inventory
from trivet.release.build.credentials import AUTH_VARIABLE
from trivet.release.project import Project
from trivet.release.project.variables import BUILD

DOMAIN = "shop.test"
BUILD_AUTH = f"{BUILD}{AUTH_VARIABLE}"


def lab_inventory(directory: Path, settings: Mapping[str, Any]) -> Environment:
    """Write an inventory of three nodes for ``trivet lab up --like``. The lab replaces its addresses."""
    numbers = range(1, EnvironmentKind.PRODUCTION.node_count + 1)
    request = InventoryRequest(
        kind=EnvironmentKind.PRODUCTION,
        name=directory.name,
        nodes=[f"192.0.2.{10 + number}" for number in numbers],
        gateways=[f"192.0.2.{20 + number}" for number in numbers],
        domains=[DOMAIN],
        variables=settings,
    )
    return new_inventory(directory, request)


def build_variables(environ: Mapping[str, str]) -> dict[str, str]:
    """Return the caller's Composer credentials as a build variable, if they are set."""
    if not (credentials := environ.get(AUTH_VARIABLE)):
        return {}
    check_value(BUILD_AUTH, credentials)
    return {BUILD_AUTH: credentials}


def check_before_lab(like: Environment, directory: Path, variables: Mapping[str, str]) -> Project:
    """Run the checks of a first deploy against an inventory whose nodes do not exist. Contacts no host.

    Args:
        variables: See :func:`build_variables`.
    """
    unprefixed = {name.removeprefix(BUILD): value for name, value in variables.items()}
    return check_for(like, directory, active_php=lambda: None, build_variables=unprefixed)


def require_deployable(project: Project, directory: Path) -> None:
    """Raise InputError, listing all errors, if the project has errors or is not a Magento."""
    if not project.ok:
        # Drop the advice to run `trivet variable set`, because the environment does not exist yet.
        problems = "\n".join(finding.text.partition("; run trivet variable set")[0] for finding in project.errors)
        if any(BUILD_AUTH in finding.text for finding in project.errors):
            raise InputError(problems, f'export {AUTH_VARIABLE}="$(cat auth.json)", and run this command again')
        raise InputError(problems, f"trivet project check {directory}")
    if not any(packages.product for packages in project.packages.values()):
        raise InputError(f"{directory} is not a Magento or Mage-OS repository", f"trivet project check {directory}")
