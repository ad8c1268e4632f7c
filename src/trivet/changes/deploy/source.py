# SPDX-License-Identifier: GPL-3.0-or-later
"""The source of a deploy (a directory, commit or built release), and the checked project that it contains."""

from __future__ import annotations

import json
import posixpath
import shutil
import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path

from trivet.changes.deploy.preflight import SUPPORTED_RUNTIME, ActivePhp, check_for, main_application
from trivet.errors import InputError
from trivet.model import Environment
from trivet.paths import releases_directory
from trivet.release.build import BuildSettings, Release, Store, Tree, build, tree_of_commit, tree_of_directory
from trivet.release.project import Project
from trivet.release.project.application import Application
from trivet.release.project.check import CLUSTER_FILES
from trivet.release.project.files import PREFIXES, php_ini_path
from trivet.release.project.shop.packages import LOCK
from trivet.release.project.trivet_yaml import FILE as OWN_FILE
from trivet.release.runtime.generated import MAGENTO_MARKERS

LogFunction = Callable[[str], None]
"""Receives one log line."""


PROJECT_DIRECTORY = "project"
"""Subdirectory of a release with its project's configuration files from the last build or deploy."""
COMPANIONS_FILE = ".releases.json"
"""File in that directory that lists the releases deployed with this one."""
CHECKOUT_DIRECTORY = ".checkout"
"""Subdirectory of the release store with the last commit that was checked out."""
DEPLOY_COMMAND = "trivet deploy ENV DIR"
SAVED_FILES = (*MAGENTO_MARKERS, LOCK)
"""Files saved for each application: those that identify Magento, and the lock file, which lists extensions."""
SETTINGS_FILES = (
    ".magento.env.yaml",
    OWN_FILE,
    *(f"{prefix}/{name}.yaml" for prefix in PREFIXES for name in CLUSTER_FILES),
)


def release_store() -> Store:
    return Store(releases_directory())


@dataclass(frozen=True, slots=True)
class Source:
    """A directory, or a commit of a repository.

    Attributes:
        directory: the directory or repository.
        ref: the commit; empty to use the directory as it is.
        application: the only application to deploy; empty for all.
        releases: existing releases by application, to deploy without building.
    """

    directory: Path
    ref: str = ""
    application: str = ""
    releases: Mapping[str, Release] = field(default_factory=dict)

    @classmethod
    def named(cls, name: str, application: str = "") -> Source:
        """Resolve a directory, or a commit of the current repository. Raise InputError if it is neither."""
        if Path(name).is_dir():
            return cls(Path(name), application=application)
        result = subprocess.run(
            ["git", "rev-parse", "--verify", "--quiet", f"{name}^{{commit}}"],
            capture_output=True,
            text=True,
            check=False,
        )
        if result.returncode != 0:
            # Raises a more specific error if Git cannot or may not read the repository.
            tree_of_directory(Path.cwd())
            raise InputError(
                f"{name} is neither a directory nor a commit of the repository in {Path.cwd()}",
                f"cd into your project's repository, or give its directory: {DEPLOY_COMMAND}",
            )
        return cls(Path(), ref=result.stdout.strip(), application=application)

    @classmethod
    def built(cls, name: str) -> Source:
        """Return a release from the local store as a source.

        Raises:
            BuildError: the release is missing or corrupt.
            InputError: it was built by an older version that did not save the project's files.
        """
        release = release_store().get(name)
        directory = release.directory / PROJECT_DIRECTORY
        if not directory.is_dir():
            raise InputError(f"{name} has no project files because an older Trivet version built it", DEPLOY_COMMAND)
        releases = [release, *map(release_store().get, companion_releases(directory))]
        return cls(directory, application=release.application, releases={item.application: item for item in releases})

    @contextmanager
    def opened(
        self,
        environment: Environment,
        log: LogFunction,
        *,
        active_php: ActivePhp | None = None,
        build_variables: Mapping[str, str] | None = None,
        php_versions: Sequence[str] | None = None,
    ) -> Iterator[CheckedProject]:
        """Yield the project, checked against the environment. The options are those of ``check_for``.

        Raises:
            InputError: the files are invalid, or the environment cannot run them. Every error is logged first.
        """
        with self._tree() as tree:
            log("Validating configuration files")
            project = check_for(
                environment,
                tree.directory,
                application=self.application,
                built=self.releases,
                active_php=active_php,
                build_variables=build_variables,
                php_versions=php_versions,
            )
            for name, needs in project.requirements.items() if project.generated else ():
                log(f"Found {needs.product}: the built-in recipe deploys it as `{name}`, on PHP {needs.php}")
            for finding in project.warnings:
                log(f"W: {finding.text}")
            if not project.ok:
                log("E: Error parsing configuration files:")
                for finding in project.errors:
                    log(f"   - {finding.text}")
                command = f"trivet project check {self.directory} --environment {environment.label}"
                raise InputError(f"Invalid configuration files, aborting build: {project.errors[0].text}", command)
            chosen = main_application(environment, project, self.application)
            yield CheckedProject(tree, project, chosen, self.releases, self._beside(project, chosen, log))

    def _beside(self, project: Project, chosen: Application, log: LogFunction) -> tuple[Application, ...]:
        others = [item for item in project.applications if item.name != chosen.name]
        if self.releases:
            return tuple(item for item in others if item.name in self.releases)
        if self.application:
            return ()
        for item in others:
            if item.runtime != SUPPORTED_RUNTIME:
                log(f"W: skipping {item.name}, which runs on {item.runtime}; {chosen.name} serves its routes")
        return tuple(item for item in others if item.runtime == SUPPORTED_RUNTIME)

    def _tree(self) -> AbstractContextManager[Tree]:
        if self.ref:
            return tree_of_commit(self.directory, self.ref, releases_directory() / CHECKOUT_DIRECTORY)
        return nullcontext(tree_of_directory(self.directory))


@dataclass(frozen=True, slots=True)
class CheckedProject:
    """A checked project with its files.

    Attributes:
        built: existing releases by application, which need no build.
        beside: the other applications to deploy with ``application``.
    """

    tree: Tree
    project: Project
    application: Application
    built: Mapping[str, Release] = field(default_factory=dict)
    beside: tuple[Application, ...] = ()

    def release(self, settings: BuildSettings, log: LogFunction) -> Release:
        """Build the application's release, or reuse an identical build."""
        return self._release(self.application, settings, log)

    def releases_beside(self, settings: BuildSettings, log: LogFunction) -> tuple[Release, ...]:
        """Build or reuse the releases of the other applications, in order."""
        return tuple(self._release(item, settings, log) for item in self.beside)

    def _release(self, application: Application, settings: BuildSettings, log: LogFunction) -> Release:
        if application.name in self.built:
            return self.built[application.name]
        return build(self.tree, application, store=release_store(), settings=settings, output=log)

    def keep(self, release: Release, beside: Iterable[Release] = ()) -> None:
        if not self.built:
            save_project_files(self.tree, self.project, release, beside)


def companion_releases(project_directory: Path) -> list[str]:
    """Return the names of the releases deployed with the one whose saved project files are in this directory."""
    path = project_directory / COMPANIONS_FILE
    return list(json.loads(path.read_text(encoding="utf-8"))) if path.is_file() else []


def save_project_files(tree: Tree, project: Project, release: Release, beside: Iterable[Release] = ()) -> None:
    """Save a project's files with its release, so that it can be deployed again without the repository."""
    application_files = [
        name
        for item in project.applications
        for name in (
            item.file,
            php_ini_path(item.root),
            *(posixpath.join(item.root.strip("/"), mark) for mark in SAVED_FILES),
        )
    ]
    application_files += [
        path for cores in project.cores.values() for core in cores.values() for path in core.files.values()
    ]
    staged, destination = release.directory / f".{PROJECT_DIRECTORY}", release.directory / PROJECT_DIRECTORY
    shutil.rmtree(staged, ignore_errors=True)
    for name, text in project.generated.items():
        (staged / name).parent.mkdir(parents=True, exist_ok=True)
        (staged / name).write_text(text, encoding="utf-8")
    for name in (*SETTINGS_FILES, *application_files):
        source = tree.directory / name
        if source.is_file():
            (staged / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, staged / name)
    (staged / COMPANIONS_FILE).write_text(json.dumps([item.name for item in beside]), encoding="utf-8")
    shutil.rmtree(destination, ignore_errors=True)
    staged.rename(destination)
