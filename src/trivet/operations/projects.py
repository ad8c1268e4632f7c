# SPDX-License-Identifier: GPL-3.0-or-later
"""Check a repository, write the built-in recipe into it, and choose an inventory's settings for it."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.model import Environment
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.paths import inventories_directory
from trivet.release.project import Project, check
from trivet.release.project.platform import platform_settings
from trivet.release.project.shop.recipe import SETTINGS
from trivet.release.project.trivet_yaml import FILE as OWN_FILE


def check_project(
    directory: Path, *, environment: str | Environment = "production", domains: Sequence[str] = ()
) -> Project:
    """Check a repository and report every error at once. Writes nothing.

    Args:
        directory: The root of the repository.
        environment: A loaded environment runs all checks that a deploy runs before its build. A name only decides
            how the routes are resolved.
        domains: Host names for the routes, the main one first; by default those of a loaded environment.

    Raises:
        InputError: The directory does not exist.
    """
    if isinstance(environment, str):
        return check(directory, environment=environment, domains=domains)
    # Imported here because it loads Ansible and the builder, which are not needed otherwise.
    from trivet.changes.deploy.preflight import check_for

    return check_for(replace(environment, domains=tuple(domains or environment.domains)), directory)


def load_user_environment(name: str) -> str | Environment:
    """Load the user's environment of this name. Return the name if there is none, or only Trivet's example."""
    from trivet.machines.ansible import has_inventory, load_environment
    from trivet.machines.ansible.inventory import inventory_path

    if "/" not in name and (not has_inventory(name) or inventory_path(name) == inventories_directory() / name):
        return name
    return load_environment(name)


def recipe_files(directory: Path, *, environment: str | Environment = "production") -> dict[str, str]:
    """Return the files of the built-in recipe that a plain Magento repository lacks, by path.

    Args:
        environment: A loaded environment decides the PHP version, as it does for a deploy.

    Raises:
        InputError: The repository has an application file already, or is not a Magento shop.
    """
    project = check_project(directory, environment=environment)
    if not project.generated:
        if project.applications:
            problem = f"{project.applications[0].file} already exists; nothing was written"
        else:
            problem = project.errors[0].text
        raise InputError(problem, f"trivet project check {directory}")
    files = {**project.generated, OWN_FILE: SETTINGS}
    return {name: text for name, text in files.items() if not os.path.lexists(directory / name)}


def init_project(directory: Path, *, environment: str | Environment = "production") -> list[str]:
    """Write the built-in recipe as editable files, and return their paths. Overwrites nothing."""
    files = recipe_files(directory, environment=environment)
    try:
        for name, text in sorted(files.items(), reverse=True):
            (directory / name).parent.mkdir(exist_ok=True)
            with (directory / name).open("x", encoding="utf-8") as stream:
                stream.write(text)
    except OSError as error:
        raise InputError(f"{error.filename} cannot be written: {error.strerror}") from error
    return list(files)


def inventory_settings(directory: Path | None, *, release: str | None = None) -> dict[str, Any]:
    """Return the inventory variables that select Debian, PHP, MariaDB and OpenSearch for a repository.

    Args:
        release: The machines' Debian release. By default, the newest one that needs no further package source.

    Raises:
        InputError: The repository has errors, or needs a PHP that Trivet does not run.
    """
    if release is not None and release not in RELEASES:
        raise InputError(f"--release must be {' or '.join(RELEASES)}, not {release!r}")
    if directory is None:
        return {DEBIAN_RELEASE.name: release} if release else {}
    project = check(directory)
    if not project.ok:
        raise InputError("\n".join(finding.text for finding in project.errors), f"trivet project check {directory}")
    return platform_settings(project, release)
