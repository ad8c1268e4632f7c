# SPDX-License-Identifier: GPL-3.0-or-later
"""Check a project against an environment before anything is built.

``trivet project check`` and ``trivet deploy`` both call this, so they accept the same projects.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from trivet.changes.deploy.compatibility import available_php, runtime_problems
from trivet.changes.deploy.compose import compose
from trivet.errors import InputError
from trivet.machines.ansible.variables import variables_of
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.specs import database, rabbitmq, search, web
from trivet.release.build import Release
from trivet.release.build.credentials import AUTH_VARIABLE
from trivet.release.build.recipe import uses_composer
from trivet.release.project import Project, Report, check
from trivet.release.project.application import Application
from trivet.release.project.shop.packages import LOCK, Packages, hosts_with_credentials
from trivet.release.project.shop.repository import missing_extensions
from trivet.release.project.shop.versions import ALLOW_UNLISTED
from trivet.release.project.target import Target
from trivet.release.project.variables import ENVIRONMENT, for_builds
from trivet.release.runtime.magento import allows_unlisted, database_error, databases_before_build

SUPPORTED_RUNTIME = "php"
"""The only runtime that the nodes support."""
ActivePhp = Callable[[], str | None]


def check_for(
    environment: Environment,
    directory: Path,
    *,
    application: str = "",
    built: Collection[str] = (),
    active_php: ActivePhp | None = None,
    build_variables: Mapping[str, str] | None = None,
    php_versions: Sequence[str] | None = None,
) -> Project:
    """Read a project, and add a finding for each requirement that the environment does not meet.

    Args:
        application: The only application to deploy; empty for all.
        built: The applications that are already built; ``directory`` then has only the project files.
        active_php: Returns the PHP version of the active release. By default the nodes are queried when needed.
        build_variables: The variables of the build; by default the environment's.
        php_versions: The versions to choose from, for an environment whose Debian release is not decided yet.
            The project is then not compared with the environment: call :func:`require` later.
    """
    active_php = cache(active_php or (lambda: _active_php(environment)))
    target = Target(
        php_versions=tuple(php_versions or available_php(environment)),
        has_rabbitmq=environment.terms[rabbitmq.ENABLED],
        active_php=active_php,
        is_built=bool(built),
    )
    project = check(directory, environment=environment.branch, domains=environment.domains, target=target)
    if php_versions is not None or not project.applications:
        return project
    report = _Comparison(environment, project, directory, target, build_variables).report(application, built)
    return replace(
        project,
        errors=tuple(sorted({*project.errors, *report.errors})),
        warnings=tuple(sorted({*project.warnings, *report.warnings})),
    )


def require(
    project: Project,
    environment: Environment,
    directory: Path,
    log: Callable[[str], None],
    *,
    is_built: bool = False,
    active_php: ActivePhp = lambda: None,
    build_variables: Mapping[str, str] | None = None,
) -> None:
    """Compare a project that :func:`check_for` has read with ``php_versions``, and print the warnings.

    Raises:
        InputError: With every reason why the environment cannot run it.
    """
    target = Target(active_php=active_php, is_built=is_built)
    report = _Comparison(environment, project, directory, target, build_variables).report()
    for finding in report.warnings:
        log(f"W: {finding.text}")
    if report.errors:
        raise InputError("\n".join(finding.text for finding in sorted(set(report.errors))))


def main_application(environment: Environment, project: Project, name: str = "") -> Application:
    """Return the default application, which receives requests that match no route."""
    wanted = name or (environment.application.name if environment.application else "")
    for application in project.applications:
        if application.name == wanted or (len(project.applications) == 1 and not name):
            return application
    names = ", ".join(item.name for item in project.applications)
    raise InputError(
        f"none of the project's applications ({names}) matches the application of {environment.name}",
        "set trivet_application.name to the default application, or deploy a single one with --application NAME",
    )


def _active_php(environment: Environment) -> str | None:
    argv = ("release", "list")
    with Nodes(environment) as nodes:
        for result in nodes.in_parallel(lambda node: nodes.run_agent(node, argv), environment.nodes):
            # Before the first converge a node has no agent.
            if result.reached and result.code == 0 and (listing := nodes.parse_response(result, argv)).get("current"):
                return str(listing.get("php") or environment.terms[web.PHP_VERSION])
    return None


@dataclass(frozen=True)
class _Comparison:
    environment: Environment
    project: Project
    directory: Path
    target: Target
    build_variables: Mapping[str, str] | None

    def report(self, only: str = "", built: Collection[str] = ()) -> Report:
        report = Report()
        try:
            main = main_application(self.environment, self.project, only)
        except InputError as problem:
            self._add_error(report, problem)
            return report
        others = [item for item in self.project.applications if item is not main and item.runtime == SUPPORTED_RUNTIME]
        others = [item for item in others if not only or item.name in built]
        for application in (main, *others):
            for error in runtime_problems(self.environment, self.project, application, proxied=application is main):
                self._add_error(report, error)
            if not self.target.is_built and (packages := self.project.packages.get(application.name)):
                for error in self._build_problems(application, packages):
                    self._add_error(report, error)
                if packages.product:
                    self._check_database(application, packages, report)
                    self._check_search(application, packages, report)
        if self.project.ok and not report.errors and self.environment.application is not None:
            self._compose(main, others, report)
        return report

    def _add_error(self, report: Report, error: InputError) -> None:
        file, _, message = error.message.partition(": ")
        if not file.endswith((".yaml", ".json", ".lock", ".ini")) or " " in file:
            file, message = self.project.applications[0].file, error.message
        report.error(file, 0, "", f"{message}; {error.next_command}" if error.next_command else message)

    def _build_problems(self, application: Application, packages: Packages) -> Iterator[InputError]:
        if not uses_composer(application):
            return
        lock = _lock_file(application, packages)
        ignores = "ignore-platform-req" in application.hooks.get("build", "")
        if not ignores and not packages.fakes_php and (conflict := packages.conflict(application.version)):
            yield InputError(
                f"{lock}: {conflict}, so Composer will not install on PHP {application.version}",
                f"change `type` in {application.file}, or update that package",
            )
        for name, owner in {} if ignores else missing_extensions(application, packages).items():
            yield InputError(
                f"{lock}: {owner} requires the extension `{name}`, which the build will not have",
                f"enable it, or declare `ext-{name}` under config.platform in composer.json",
            )
        hosts = self._hosts_with_credentials(application)
        set_credentials = (
            f"run trivet variable set {self.environment.label} build:{AUTH_VARIABLE} --sensitive < auth.json"
        )
        if hosts is None:
            yield InputError(
                f"{lock}: {AUTH_VARIABLE} is not a JSON object, so Composer will not start", set_credentials
            )
        elif missing := sorted(set(packages.private_hosts) - hosts):
            yield InputError(f"{lock}: the build has no credentials for {', '.join(missing)}", set_credentials)

    def _hosts_with_credentials(self, application: Application) -> set[str] | None:
        """Return the hosts that Composer has credentials for, or None if the variable is malformed."""
        given = for_builds(variables_of(self.environment)) if self.build_variables is None else self.build_variables
        variables = {**application.environment, **{name.removeprefix(ENVIRONMENT): given[name] for name in given}}
        try:
            auth = json.loads(variables.get(AUTH_VARIABLE) or "{}")
        except (ValueError, RecursionError):
            return None
        return hosts_with_credentials(auth) if isinstance(auth, dict) else None

    def _check_database(self, application: Application, packages: Packages, report: Report) -> None:
        series, lock = self.environment.terms[database.SERIES], _lock_file(application, packages)
        accepted = databases_before_build(self.directory / application.root.strip("/"), packages.supported.mariadb)
        error = database_error(accepted, series, self.environment.name, packages.supported.mariadb)
        unsupported = f"{packages.label} does not support MariaDB {series}"
        if error is None:
            if packages.supported.mariadb and series not in packages.supported.mariadb:
                report.warning(lock, 0, "", f"{unsupported}, although it will start with it")
        elif allows_unlisted(self.environment.variables):
            message = f"{unsupported}; the build adds it to Magento's list, because {ALLOW_UNLISTED} is set"
            report.warning(lock, 0, "", f"{message}. Test the shop on Staging")
        elif not packages.vendored and self.target.active_php() is not None:
            # A package that is not downloaded yet may extend the list, as it did for the active release.
            report.warning(lock, 0, "", f"{unsupported}; the deploy will stop after the build unless a module adds it")
        else:
            report.error(lock, 0, "", f"{error.message}; {error.next_command}")

    def _check_search(self, application: Application, packages: Packages, report: Report) -> None:
        terms, supported = self.environment.terms, packages.supported.opensearch
        major = terms[search.VERSION].partition(".")[0]
        if terms[search.ENGINE] == "opensearch" and supported and major not in supported:
            report.warning(
                _lock_file(application, packages),
                0,
                "",
                f"{packages.label} supports OpenSearch {' and '.join(supported)}, but {self.environment.name} has"
                f" {terms[search.VERSION]}; set {search.VERSION.name} in the inventory before the first converge",
            )

    def _compose(self, main: Application, others: Sequence[Application], report: Report) -> None:
        """Compute the configuration with placeholder releases and secrets, to find any remaining errors."""
        secrets = dict.fromkeys(("application_key", "redis_password", "rabbitmq_password"), "unused")
        environment = replace(self.environment, variables={**self.environment.variables, "trivet_secrets": secrets})
        beside = [(item, self._placeholder_release(item)) for item in others]
        try:
            custom = variables_of(self.environment)
            compose(
                environment, self.project, main, self._placeholder_release(main), self.directory, custom, beside=beside
            )
        except InputError as error:
            self._add_error(report, error)

    def _placeholder_release(self, application: Application) -> Release:
        nowhere = Path("/nonexistent")
        return Release(f"{application.name}-{'0' * 12}", application.name, "0" * 40, None, nowhere, {}, nowhere, "", 0)


def _lock_file(application: Application, packages: Packages) -> str:
    return f"{application.root.strip('/')}/{LOCK if packages.has_lock else 'composer.json'}".lstrip("/")
