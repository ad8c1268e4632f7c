# SPDX-License-Identifier: GPL-3.0-or-later
"""What is deployed: a folder, a commit, or a release that was built; as a checked project and a release of it."""

from __future__ import annotations

import json
import posixpath
import shutil
import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from trivet.changes.deploy.preflight import SERVED, ActivePhp, check_for, main_application
from trivet.errors import InputError
from trivet.model import Environment
from trivet.paths import releases_directory
from trivet.release.build import BuildSettings, Release, Store, Tree, build, tree_of_commit, tree_of_directory
from trivet.release.project import Project
from trivet.release.project.application import Application
from trivet.release.project.check import CLUSTER_FILES
from trivet.release.project.files import PREFIXES, php_ini
from trivet.release.project.shop.packages import LOCK
from trivet.release.project.trivet_yaml import FILE as OWN_FILE
from trivet.release.runtime.generated import MARKS

Say = Callable[[str], None]
"""Takes a line of the log."""


PROJECT = "project"
"""Folder of a release with the files of its project, as its last build or deploy had them."""
BESIDE = ".releases.json"
"""In that folder: names of the releases that go live with this one."""
DEPLOY = "trivet deploy ENV DIR"
KEPT = (*MARKS, LOCK)
"""Of each application: the files that identify a Magento, and the lock file, which names extensions."""
SETTINGS = (".magento.env.yaml", OWN_FILE, *(f"{prefix}/{name}.yaml" for prefix in PREFIXES for name in CLUSTER_FILES))


def release_store() -> Store:
    """Where this machine keeps releases."""
    return Store(releases_directory())


@dataclass(frozen=True, slots=True)
class Source:
    """A folder, or a commit of a repository.

    Attributes:
        directory: the folder, or the repository.
        ref: the commit; empty for the folder as it is.
        application: which of the project's alone; empty for all of them.
        releases: what was built, by application: it goes live as it is, with the files that its last deploy kept.
    """

    directory: Path
    ref: str = ""
    application: str = ""
    releases: Mapping[str, Release] = field(default_factory=dict)

    @classmethod
    def named(cls, words: str, application: str = "") -> Source:
        """What an operator names: a folder, or a commit of the repository that this is called in.

        Raises:
            InputError: it is neither.
        """
        if Path(words).is_dir():
            return cls(Path(words), application=application)
        done = subprocess.run(
            ["git", "rev-parse", "--verify", "--quiet", f"{words}^{{commit}}"],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode != 0:
            # Says so when Git must not, or cannot, read the repository.
            tree_of_directory(Path.cwd())
            raise InputError(
                f"{words} is neither a folder nor a commit of the repository in {Path.cwd()}",
                f"cd into your project's repository, or name its folder: {DEPLOY}",
            )
        return cls(Path(), ref=done.stdout.strip(), application=application)

    @classmethod
    def built(cls, name: str) -> Source:
        """A release of this machine.

        Raises:
            BuildError: there is none of that name, or it is damaged.
            InputError: it is of an earlier Trivet, which kept no files of its project.
        """
        release = release_store().get(name)
        directory = release.directory / PROJECT
        if not directory.is_dir():
            raise InputError(f"{name} has no files of its project: an earlier Trivet built it", DEPLOY)
        found = [release, *map(release_store().get, beside_of(directory))]
        return cls(directory, application=release.application, releases={item.application: item for item in found})

    @contextmanager
    def opened(
        self,
        environment: Environment,
        say: Say,
        *,
        active_php: ActivePhp | None = None,
        build_variables: Mapping[str, str] | None = None,
        php_versions: Sequence[str] | None = None,
    ) -> Iterator[CheckedProject]:
        """The project with its files, checked against the environment. The options are those of ``check_for``.

        Raises:
            InputError: the files are wrong, or the environment cannot run them; every error is printed first.
        """
        with self._tree() as tree:
            say("Validating configuration files")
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
                say(f"Found {needs.product}: the built-in recipe deploys it as `{name}`, on PHP {needs.php}")
            for finding in project.warnings:
                say(f"W: {finding.text}")
            if not project.ok:
                say("E: Error parsing configuration files:")
                for finding in project.errors:
                    say(f"   - {finding.text}")
                command = f"trivet project check {self.directory} --environment {environment.label}"
                raise InputError(f"Invalid configuration files, aborting build: {project.errors[0].text}", command)
            chosen = main_application(environment, project, self.application)
            yield CheckedProject(tree, project, chosen, self.releases, self._beside(project, chosen, say))

    def _beside(self, project: Project, chosen: Application, say: Say) -> tuple[Application, ...]:
        """The other applications that go live with the one that answers by default."""
        others = [item for item in project.applications if item.name != chosen.name]
        if self.releases:
            return tuple(item for item in others if item.name in self.releases)
        if self.application:
            return ()
        for item in others:
            if item.runtime != SERVED:
                say(f"W: {item.name} is left out: it runs on {item.runtime}. {chosen.name} answers for its routes")
        return tuple(item for item in others if item.runtime == SERVED)

    @contextmanager
    def _tree(self) -> Iterator[Tree]:
        if not self.ref:
            yield tree_of_directory(self.directory)
            return
        with tree_of_commit(self.directory, self.ref) as tree:
            yield tree


@dataclass(frozen=True, slots=True)
class CheckedProject:
    """A checked project with its files.

    Attributes:
        built: releases that are given and not built, by application.
        beside: the applications that go live with it.
    """

    tree: Tree
    project: Project
    application: Application
    built: Mapping[str, Release] = field(default_factory=dict)
    beside: tuple[Application, ...] = ()

    def release(self, environment: Environment, settings: BuildSettings, say: Say) -> Release:
        """Build its release, or take the one that was built of the same.

        Raises:
            BuildError: it cannot be built.
        """
        return self._release(self.application, settings, say)

    def releases_beside(self, settings: BuildSettings, say: Say) -> tuple[Release, ...]:
        """The releases of the applications that go live with it, in their order.

        Raises:
            BuildError: one cannot be built.
        """
        return tuple(self._release(item, settings, say) for item in self.beside)

    def _release(self, application: Application, settings: BuildSettings, say: Say) -> Release:
        if application.name in self.built:
            return self.built[application.name]
        return build(self.tree, application, store=release_store(), settings=settings, output=say)

    def keep(self, release: Release, beside: Iterable[Release] = ()) -> None:
        """Keep the project's files beside its release."""
        if not self.built:
            keep_project(self.tree, self.project, release, beside)


def beside_of(kept: Path) -> list[str]:
    """The names of the releases that went live with the one whose project's files are in a folder."""
    path = kept / BESIDE
    return list(json.loads(path.read_text(encoding="utf-8"))) if path.is_file() else []


def keep_project(tree: Tree, project: Project, release: Release, beside: Iterable[Release] = ()) -> None:
    """Keep a project's files beside its release: by them it goes live again without the repository."""
    inside = [
        name
        for item in project.applications
        for name in (item.file, php_ini(item.root), *(posixpath.join(item.root.strip("/"), mark) for mark in KEPT))
    ]
    inside += [path for cores in project.cores.values() for core in cores.values() for path in core.files.values()]
    staged, kept = release.directory / f".{PROJECT}", release.directory / PROJECT
    shutil.rmtree(staged, ignore_errors=True)
    for name, text in project.generated.items():
        (staged / name).parent.mkdir(parents=True, exist_ok=True)
        (staged / name).write_text(text, encoding="utf-8")
    for name in (*SETTINGS, *inside):
        source = tree.directory / name
        if source.is_file():
            (staged / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, staged / name)
    (staged / BESIDE).write_text(json.dumps([item.name for item in beside]), encoding="utf-8")
    shutil.rmtree(kept, ignore_errors=True)
    staged.rename(kept)
