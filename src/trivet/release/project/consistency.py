# SPDX-License-Identifier: GPL-3.0-or-later
"""Find problems that span several project files and would break a build or deploy."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from trivet.release.project.application import MAX_NAME_LENGTH, Application
from trivet.release.project.findings import Report
from trivet.release.project.locations import normalize_path
from trivet.release.project.services import DATABASES, DEFAULT_SCHEMA, Service

MAX_DATABASE_NAME_LENGTH = 64


def check_consistency(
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
        prefix = [application.name, *([] if service.id in (*DATABASES, "database") else [service.id])]
        for schema in schemas or [DEFAULT_SCHEMA]:
            name = "_".join([*prefix, *([] if schema == DEFAULT_SCHEMA else [schema])])
            if len(name) > MAX_DATABASE_NAME_LENGTH:
                message = f"the database name `{name}` is longer than {MAX_DATABASE_NAME_LENGTH} characters"
                report.error(application.file, item.line, key, f"{message}; shorten one of its parts")
