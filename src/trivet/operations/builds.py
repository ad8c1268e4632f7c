# SPDX-License-Identifier: GPL-3.0-or-later
"""Build releases on this machine, and manage the build cache."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path

from trivet.changes.deploy.source import save_project_files
from trivet.containers import machine
from trivet.errors import InputError
from trivet.paths import releases_directory
from trivet.release.build import BuildSettings, Release, Store, Tree, build
from trivet.release.build import clear_cache as _clear_cache
from trivet.release.build.builder import PACKAGES
from trivet.release.project import Project
from trivet.release.project.application import Application


def build_release(
    project: Project,
    tree: Tree,
    *,
    application: str | None = None,
    settings: BuildSettings | None = None,
    store: Store | None = None,
    output: Callable[[str], None] = lambda line: None,
) -> Release:
    """Build a release of an application, or reuse one that was built from the same tree and settings.

    Args:
        project: The checked project, which must have no errors.
        tree: The source files.
        application: Required if the project has several.
        store: Where the release is written; by default, this machine's release directory.
        output: Called with each line of the build log.

    Raises:
        InputError: The project has errors, or there is no such application.
        BuildError: The build failed.
        GridError: This machine cannot create containers.
    """
    if not project.ok:
        raise InputError(
            f"the project has {len(project.errors)} errors; nothing was built", f"trivet project check {tree.directory}"
        )
    release = build(
        tree,
        select_application(project.applications, application),
        store=store or Store(releases_directory()),
        settings=settings or BuildSettings(),
        output=output,
    )
    save_project_files(tree, project, release)
    return release


def prepare_for_builds(progress: Callable[[str], None]) -> None:
    """Install the packages, Incus and storage pool that builds need. Idempotent. Requires root."""
    machine.prepare(progress, PACKAGES)


def select_application(applications: Sequence[Application], name: str | None) -> Application:
    """Return the named application, or the only one if ``name`` is None."""
    names = [application.name for application in applications]
    if name is None and len(applications) == 1:
        return applications[0]
    if name is None:
        raise InputError(f"the project has several applications: {', '.join(names)}; select one with --application")
    if name not in names:
        raise InputError(f"the project has no application {name!r}; it has {', '.join(names)}")
    return applications[names.index(name)]


def clear_build_cache(project: str, application: str | None = None, cache: Path | None = None) -> tuple[str, ...]:
    """Clear a project's build caches (Composer, npm, ``MAGENTO_CLOUD_CACHE_DIR``), and return their names.

    Args:
        application: By default, all applications.
        cache: The cache directory; by default, that of this machine.
    """
    return _clear_cache(cache or BuildSettings().cache, project, application)
