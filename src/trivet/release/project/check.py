# SPDX-License-Identifier: GPL-3.0-or-later
"""Read all files of a project and cross-check them."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.release.project.application import MAX_NAME_LENGTH, Application, Relationship, read_application
from trivet.release.project.applications import read_applications
from trivet.release.project.cleaning import FILE as CLEANING_FILE
from trivet.release.project.cleaning import Rules, read_cleaning
from trivet.release.project.files import PREFIXES, check_php_ini, config_prefix, load_table, php_ini_path, was_read
from trivet.release.project.findings import ProjectFinding, Report, did_you_mean
from trivet.release.project.locations import normalize_path
from trivet.release.project.reader import Table, read
from trivet.release.project.routes import Route, read_routes, resolve_routes, resolve_store_hosts
from trivet.release.project.section import Section
from trivet.release.project.services import (
    DATABASES,
    DEFAULT_SCHEMA,
    MAX_DATABASE_NAME_LENGTH,
    VARNISH,
    Service,
    qualified_schema,
    read_services,
)
from trivet.release.project.shop import recipe
from trivet.release.project.shop.files import Files
from trivet.release.project.shop.packages import Packages, read_packages
from trivet.release.project.shop.repository import check_repository, complete_application, uses_recipe
from trivet.release.project.shop.requirements import Requirements
from trivet.release.project.shop.vulnerabilities import check_advisories
from trivet.release.project.solr import Core, read_cores
from trivet.release.project.stages import check_stages
from trivet.release.project.target import Target
from trivet.release.project.trivet_yaml import FILE as OWN_FILE
from trivet.release.project.trivet_yaml import TrivetSettings, read_trivet_yaml

CLUSTER_FILES = ("services", "routes")


@dataclass(frozen=True)
class Project:
    """A project's parsed configuration and the problems found in it.

    Attributes:
        errors: Problems that prevent a deploy, sorted by file and line.
        warnings: Likely mistakes that do not prevent a deploy.
        notes: Informational messages.
        owns: Settings from ``.trivet.yaml`` by application name; see :meth:`own`.
        cores: Solr cores by service id and core name, for each Solr service that an application uses.
        packages: Composer requirements of each PHP application.
        generated: Files of the built-in recipe by path, if the repository has no application file.
    """

    errors: tuple[ProjectFinding, ...]
    warnings: tuple[ProjectFinding, ...]
    notes: tuple[ProjectFinding, ...]
    applications: tuple[Application, ...]
    services: tuple[Service, ...]
    routes: tuple[Route, ...]
    owns: dict[str, TrivetSettings] = field(default_factory=dict)
    cores: dict[str, dict[str, Core]] = field(default_factory=dict)
    packages: dict[str, Packages] = field(default_factory=dict)
    generated: dict[str, str] = field(default_factory=dict)

    @property
    def requirements(self) -> dict[str, Requirements]:
        """What each PHP application requires of an environment."""
        php = (item for item in self.applications if item.name in self.packages)
        return {item.name: Requirements.of(item, self.packages[item.name]) for item in php}

    def own(self, application_name: str) -> TrivetSettings:
        """Return an application's settings from ``.trivet.yaml``, with defaults applied."""
        return self.owns.get(application_name, TrivetSettings())

    @property
    def ok(self) -> bool:
        """Whether the project can be deployed."""
        return not self.errors

    def to_dict(self) -> dict[str, Any]:
        lists = ("errors", "warnings", "notes", "services", "routes")
        return {
            "ok": self.ok,
            **{name: [item.to_dict() for item in getattr(self, name)] for name in lists},
            "applications": [{**item.to_dict(), "own": self.own(item.name).to_dict()} for item in self.applications],
            "requirements": {name: item.to_dict() for name, item in self.requirements.items()},
        }


def check(
    directory: Path, *, environment: str = "production", domains: Sequence[str] = (), target: Target | None = None
) -> Project:
    """Read and validate a repository's project files, collecting all problems. Writes nothing.

    Args:
        directory: Root of the repository.
        environment: Name of the environment to resolve the routes for.
        domains: Its host names, primary first. If empty, ``{default}`` in routes stays unresolved.
        target: Capabilities of the environment, if known.

    Raises:
        InputError: The directory does not exist.
    """
    if not directory.is_dir():
        raise InputError(f"{directory} is not a directory", "specify the root directory of the repository")
    report, target = Report(), target or Target()
    settings_table = load_table(directory, OWN_FILE, report)
    applications, generated = _load_applications(directory, settings_table, target, report)
    prefix = PREFIXES[0] if generated else config_prefix(directory)
    services_file, routes_file = (f"{prefix}/{name}.yaml" for name in CLUSTER_FILES)
    services_table = _load_table(directory, services_file, generated, report)
    services = read_services(services_table, services_file, report)
    routes_table = _load_table(directory, routes_file, generated, report)
    routes = (
        read_routes(routes_table, routes_file, applications, report, services) if was_read(routes_file, report) else []
    )
    check_stages(load_table(directory, ".magento.env.yaml", report), ".magento.env.yaml", report)
    settings = read_trivet_yaml(settings_table, [item.name for item in applications], report)
    read_cleaning(load_table(directory, CLEANING_FILE, report), report)
    for application in applications:
        check_php_ini(directory, php_ini_path(application.root), report)
        if application.runtime == "php" and not application.crons:
            report.note(application.file, 0, "crons", "no crons are defined, so Magento's cron jobs will not run")
    # An invalid service is already reported; do not also report the relationships that refer to it.
    invalid_services = {pair.key for pair in services_table or ()} - {service.id for service in services}
    if was_read(services_file, report):
        applications = [
            _resolve_relationships(item, applications, services, invalid_services, services_file, report)
            for item in applications
        ]
    related = {item.service for application in applications for item in application.relationships}
    cores = {
        item.id: read_cores(
            Section(services_table, services_file, report).section(item.id).section("configuration"), directory
        )
        for item in services
        if services_table is not None and item.type == "solr" and item.id in related
    }
    if not report.errors:
        _note_unused(related, services, services_file, report)
        if not target.is_built:
            _check_consistency(directory, applications, services, cores, services_file, report)
    if not target.has_rabbitmq:
        applications, services = _without_rabbitmq(applications, services, services_file, report)
    packages: dict[str, Packages] = {}
    for index, application in enumerate(applications):
        if not re.fullmatch(r"\d+(\.\d+)*", application.version):
            continue
        files = Files(directory, application.root, report)
        required = read_packages(files) if application.runtime == "php" else Packages()
        applications[index] = complete_application(application, files, required, settings[application.name], report)
        if application.runtime == "php":
            packages[application.name] = required
            if not target.is_built:
                check_repository(applications[index], files, required, report)
                check_advisories(application, files, settings[application.name].hotfixes, report)
    routes = resolve_routes(routes, domains, environment)
    _check_stores(settings, routes, report)
    return Project(
        errors=tuple(sorted(set(report.errors))),
        warnings=tuple(sorted(report.warnings)),
        notes=tuple(sorted(report.notes)),
        applications=tuple(applications),
        services=tuple(service for service in services if service.served),
        routes=tuple(routes),
        owns=settings,
        cores=cores,
        packages=packages,
        generated=generated,
    )


def _load_applications(
    directory: Path, settings_table: Table | None, target: Target, report: Report
) -> tuple[list[Application], dict[str, str]]:
    """Return the applications and generated files. A plain Magento repository gets the built-in recipe."""
    error_count = len(report.errors)
    applications = read_applications(directory, report)
    if applications or len(report.errors) > error_count:
        return applications, {}
    stores = read_trivet_yaml(settings_table, [recipe.NAME], Report())[recipe.NAME].stores
    generated = recipe.plain_recipe(read_packages(Files(directory, "", report)), target, stores)
    table = _load_table(directory, recipe.APPLICATION_FILE, generated, report)
    if table is not None and (application := read_application(table, recipe.APPLICATION_FILE, "/", report)):
        return [application], generated
    if was_read(recipe.APPLICATION_FILE, report):
        message = (
            f"no application found: this file and {config_prefix(directory)}/applications.yaml are missing, and"
            " composer.json does not require a Magento or Mage-OS edition. Specify the root directory of a shop, or see"
            " docs/how-to/other-application.md"
        )
        report.error(recipe.APPLICATION_FILE, 0, "", message)
    return [], {}


def _load_table(directory: Path, name: str, generated: dict[str, str], report: Report) -> Table | None:
    """Read a file from the repository, falling back to the built-in recipe's version."""
    if name in generated and not (directory / name).is_file():
        return read(generated[name].encode(), name, report)
    return load_table(directory, name, report)


def _without_rabbitmq(
    applications: list[Application], services: tuple[Service, ...], file: str, report: Report
) -> tuple[list[Application], tuple[Service, ...]]:
    """Drop RabbitMQ if every application uses the built-in recipe, which then keeps its queues in the database."""
    brokers = {service.id for service in services if service.type == "rabbitmq"}
    if not brokers or not applications or not all(map(uses_recipe, applications)):
        return applications, services
    report.note(file, 0, min(brokers), "the environment has no RabbitMQ, so the queues are in the database")
    applications = [
        replace(item, relationships=tuple(link for link in item.relationships if link.service not in brokers))
        for item in applications
    ]
    return applications, tuple(service for service in services if service.id not in brokers)


def _check_stores(settings_by_application: dict[str, TrivetSettings], routes: Sequence[Route], report: Report) -> None:
    for name, settings in settings_by_application.items():
        for host in settings.stores:
            if not resolve_store_hosts(host, [route for route in routes if route.upstream == name]):
                message = f"no route maps this host to {name}; add `http://{host}/` to the routes"
                report.warning(OWN_FILE, 0, f"applications.{name}.stores.{host}", message)


def cleaning_rules(directory: Path) -> Rules | None:
    """Return the project's sanitization rules, or None if it has none.

    Raises:
        InputError: The rules file is invalid; the message lists every error.
    """
    report = Report()
    rules = read_cleaning(load_table(directory, CLEANING_FILE, report), report)
    if report.errors:
        raise InputError("\n".join(finding.text for finding in sorted(report.errors)))
    return rules


def _resolve_relationships(
    application: Application,
    applications: Sequence[Application],
    services: Sequence[Service],
    invalid_services: set[str],
    services_file: str,
    report: Report,
) -> Application:
    """Return the application with its relationship endpoints resolved, and report unknown targets."""
    others = {other.name for other in applications if other.name != application.name}
    relationships = []
    for item in application.relationships:
        if item.service in others:
            relationships.append(replace(item, endpoint=item.endpoint or "http"))
        elif (service := next((candidate for candidate in services if candidate.id == item.service), None)) is not None:
            relationships.append(_resolve_endpoint(application, item, service, report))
        elif item.service not in invalid_services:
            message = f"service `{item.service}` is not defined in {services_file}{_suggest_services(item, services)}"
            report.error(application.file, item.line, f"relationships.{item.name}", message)
    return replace(application, relationships=tuple(relationships))


def _resolve_endpoint(
    application: Application, relationship: Relationship, service: Service, report: Report
) -> Relationship:
    key, subject = f"relationships.{relationship.name}", f"service `{service.id}` ({service.label})"
    if not service.served:
        report.error(application.file, relationship.line, key, f"{subject} is not supported")
    elif relationship.endpoint and relationship.endpoint not in service.endpoints:
        names = " and ".join(f"`{name}`" for name in service.endpoints)
        phrase = "its endpoints are" if len(service.endpoints) > 1 else "its endpoint is"
        message = f"{subject} has no endpoint `{relationship.endpoint}`; {phrase} {names}"
        report.error(application.file, relationship.line, key, message)
    return replace(relationship, endpoint=relationship.endpoint or service.endpoints[0])


def _suggest_services(relationship: Relationship, services: Sequence[Service]) -> str:
    """Return a hint that names a similar service id, or else the services of the same kind."""
    if hint := did_you_mean(relationship.service, [service.id for service in services]):
        return hint
    search = ("opensearch", "elasticsearch")
    kinds = (
        search
        if relationship.service in search or relationship.name in search
        else (relationship.service, relationship.endpoint, relationship.name)
    )
    same_kind = [service for service in services if service.type in kinds or set(service.endpoints) & set(kinds)]
    listing = ", ".join(f"`{service.id}` ({service.label})" for service in same_kind)
    return f"; services of that kind: {listing}" if listing else ""


def _note_unused(used: set[str], services: Sequence[Service], file: str, report: Report) -> None:
    for service in services:
        if service.id in used:
            continue
        if service.type == VARNISH:
            message = f"`{service.label}` is not started; the page cache (`cache_enabled` in the inventory) replaces it"
            report.warning(file, service.line, f"{service.id}.type", message)
        elif not service.served:
            message = f"`{service.label}` is not supported; it is ignored because no application uses it"
            report.warning(file, service.line, f"{service.id}.type", message)
        else:
            report.note(file, service.line, service.id, "no application has a relationship to this service")


def _check_consistency(
    directory: Path,
    applications: Sequence[Application],
    services: Sequence[Service],
    cores: Mapping[str, Collection[str]],
    services_file: str,
    report: Report,
) -> None:
    """Report cross-file problems. Each file must already be valid on its own.

    Args:
        applications: Applications with resolved relationship endpoints.
        cores: Solr core names by service id.
    """
    for application in applications:
        if application.runtime != "php":
            continue
        if not (directory / (normalize_path(application.root) or ".")).is_dir():
            # Not an error: the project files stored with a release for rollbacks may not include this directory.
            message = f"directory `{application.root}` does not exist, so a build would fail; commit it"
            report.warning(application.file, 0, "source.root", message)
        _check_relationships(application, services, report)
        for cron in application.crons if len(applications) > 1 else ():
            if len(f"{application.name}-{cron.name}") > MAX_NAME_LENGTH:
                limit = f"the cron and application names together must be at most {MAX_NAME_LENGTH - 1} characters"
                message = f"unless `{application.name}` is the main application, {limit}; shorten it"
                report.warning(application.file, 0, f"crons.{cron.name}", message)
    owners: dict[str, str] = {}
    for service in services:
        for core in cores.get(service.id, ()):
            if (owner := owners.setdefault(core, service.id)) != service.id:
                message = f"`{owner}` also has a core `{core}`, and both use one Solr on the nodes; rename one core"
                report.warning(services_file, service.line, f"{service.id}.configuration.cores", message)


def _check_relationships(application: Application, services: Sequence[Service], report: Report) -> None:
    by_id = {service.id: service for service in services}
    for item in application.relationships:
        key, service = f"relationships.{item.name}", by_id.get(item.service)
        if service is None and item.endpoint != "http":
            message = f"the endpoint `{item.endpoint}` has no effect: an application has only `http`"
            report.warning(application.file, item.line, key, message)
        if service is None or service.type not in DATABASES:
            continue
        endpoint = (service.configuration.get("endpoints") or {}).get(item.endpoint)
        schemas = service.configuration.get("schemas") if endpoint is None else endpoint.get("privileges")
        for schema in schemas or [DEFAULT_SCHEMA]:
            name = qualified_schema(application.name, service.id, schema)
            if len(name) > MAX_DATABASE_NAME_LENGTH:
                message = f"the database name `{name}` is longer than {MAX_DATABASE_NAME_LENGTH} characters"
                report.error(application.file, item.line, key, f"{message}; shorten one of its parts")
