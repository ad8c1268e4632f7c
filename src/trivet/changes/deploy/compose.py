# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute the instance (a release plus its configuration in an environment) and the database accounts it needs."""

from __future__ import annotations

import hashlib
import json
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from trivet.changes.deploy.compatibility import check_runtime
from trivet.changes.deploy.database import Account, derive_password, user_name
from trivet.changes.deploy.plan import DataLocations
from trivet.errors import InputError
from trivet.model import Environment
from trivet.node.services.application import preload
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.application.schedule import Cron
from trivet.node.specs import application as contract
from trivet.node.specs import rabbitmq
from trivet.node.specs.cache import ENABLED as CACHE_ENABLED
from trivet.node.specs.files import MOUNT
from trivet.node.specs.magento import hook_calls
from trivet.node.specs.php import normalize_extension
from trivet.node.specs.web import MASTER_FILE, POOL_FILE
from trivet.release.build import Release
from trivet.release.build.recipe import extensions_of
from trivet.release.project import Project, cron
from trivet.release.project.application import Application
from trivet.release.project.services import DATABASES, Service
from trivet.release.project.variables import for_php
from trivet.release.runtime import access, cache, nginx, paths, php, routes, sites, stores, variables
from trivet.release.runtime.access import Login, ServiceLocator, database_name, endpoint_privileges
from trivet.release.runtime.generated import runs_magento, with_release_mounts
from trivet.release.runtime.mail import smtp_host
from trivet.release.runtime.paths import ReleasePaths
from trivet.release.runtime.private import Protection

NAME_PLACEHOLDER = "0" * 8
"""Placeholder suffix for an instance's name, which is a hash of the rest of the instance."""


@dataclass(frozen=True, slots=True)
class DeployConfiguration:
    """Everything that a deploy sends to the nodes besides the code."""

    instance: Instance
    accounts: tuple[Account, ...]
    beside: tuple[Release, ...] = ()
    """The releases of the project's other applications."""
    cores: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """The Solr cores with their files, by service id and core name."""
    fingerprint: str = ""
    """A hash of all this except the instances' names, which are new at every deploy."""

    @property
    def data(self) -> DataLocations:
        databases = (name for account in self.accounts for name in account.rights)
        mounts = (mount.source for mount in self.instance.mounts if mount.shared)
        return DataLocations(self.instance.application, frozenset(databases), frozenset(mounts))


def compose(
    environment: Environment,
    project: Project,
    application: Application,
    release: Release,
    files: Path,
    custom: Mapping[str, str],
    reach: ServiceLocator | None = None,
    beside: Sequence[tuple[Application, Release]] = (),
) -> DeployConfiguration:
    """Compute the instance of a release in an environment.

    Args:
        files: directory with the project's files.
        custom: the environment's variables, named as on the cloud platform.
        reach: how to reach the services. Defaults to the addresses on a cluster node.
        beside: the project's other applications, which are deployed with it.

    Raises:
        InputError: the environment lacks something that the application requires.
    """
    check_runtime(environment, project, application)
    if reach is None:
        _check_cores(environment, project)
    applications = (application, *(item for item, _ in beside))
    inputs = _Inputs(environment, project, files, custom, reach, tuple(item.name for item in applications))
    others = []
    for item, other_release in beside:
        check_runtime(environment, project, item, proxied=False)
        others.append(_named_instance(inputs, item, other_release, ()))
    accounts = [account for item in applications for account in _accounts(inputs, item)]
    instance = _named_instance(inputs, application, release, tuple(others))
    related = {item.service for app in applications for item in app.relationships}
    cores = {
        service: {name: core.packed(files) for name, core in service_cores.items()}
        for service, service_cores in project.cores.items()
        if service in related
    }
    text = json.dumps([instance.to_dict(), [asdict(account) for account in accounts], cores], sort_keys=True)
    for app in instance.together:
        text = text.replace(app.name, app.release)
    other_releases = tuple(other_release for _, other_release in beside)
    return DeployConfiguration(
        instance, tuple(accounts), other_releases, cores, hashlib.sha256(text.encode()).hexdigest()
    )


@dataclass(frozen=True, slots=True)
class _Inputs:
    """Inputs shared by all applications of a deploy. ``served`` lists their names, the default application first."""

    environment: Environment
    project: Project
    files: Path
    custom: Mapping[str, str]
    reach: ServiceLocator | None
    served: tuple[str, ...]


def _named_instance(
    inputs: _Inputs, application: Application, release: Release, beside: tuple[Instance, ...]
) -> Instance:
    """Build the instance and derive its name.

    Every deploy gets a new name, so that files generated by its hook cannot reach the active instance. A secondary
    application without per-instance mounts is named by its configuration alone, so an unchanged one keeps running.
    """
    draft = _instance(inputs, application, release, f"{release.name}-{NAME_PLACEHOLDER}", beside)
    is_new = application.name == inputs.served[0] or any(
        contract.is_instance_private(item.source) for item in draft.mounts
    )
    configuration = [draft.to_dict(), time.time_ns() if is_new else 0]
    digest = hashlib.sha256(json.dumps(configuration, sort_keys=True).encode()).hexdigest()[:8]
    return _instance(inputs, application, release, f"{release.name}-{digest}", beside)


def _check_cores(environment: Environment, project: Project) -> None:
    """Reject duplicate core names: on a cluster, all Solr services share one server."""
    seen: dict[str, str] = {}
    for service, cores in project.cores.items():
        for name, core in cores.items():
            if (first := seen.setdefault(name, service)) != service:
                raise InputError(
                    f"{core.key}: {first} also has a core {name}, and both share one Solr server on {environment.name}",
                    "give each core a unique name under `cores`",
                )


def _instance(
    inputs: _Inputs, application: Application, release: Release, name: str, beside: tuple[Instance, ...]
) -> Instance:
    environment, project, custom = inputs.environment, inputs.project, inputs.custom
    locations = _locations(environment, application, release, name)
    # A branch environment has one machine, so files generated by its hook need no distribution.
    shared_sources = {item.target: item.source for item in paths.bind_mounts(application, locations)}
    mounted = application
    if inputs.reach is None:
        mounted = with_release_mounts(application, inputs.files, custom, release.parts)
    app_root = application.root.strip("/")
    ini = inputs.files / app_root / "php.ini"
    addresses = sites.addresses(inputs.served)
    is_first = application.name == inputs.served[0]
    settings = project.own(application.name)
    logins = _logins(environment, project, application)
    process_variables = variables.process_variables(
        project,
        application,
        environment=environment.branch,
        project_id=environment.name,
        tree=release.tree,
        services=access.resolve_relationships(project, application, environment.terms, logins, inputs.reach, addresses),
        domains=environment.domains,
        custom=custom,
        entropy=derive_password(_application_key(environment), "project", "entropy"),
        smtp_host=smtp_host(environment.variables),
    )
    user = str(environment.variables["trivet_application"]["user"])
    cached = inputs.reach is None and environment.terms[CACHE_ENABLED]
    php_settings = for_php(custom)
    protection = None
    if runs_magento(application, inputs.files, release.parts):
        protection = Protection(settings.public)
        php_settings = {**php_settings, **php.MAGENTO_INI}
        process_variables = cache.magento_variables(process_variables) if cached else process_variables
    preloads = inputs.reach is None and hook_calls(application.hooks.get("build", ""), "build")
    instance = Instance(
        name=name,
        release=release.name,
        application=application.name,
        user=user,
        archive_sha256=release.sha256,
        health_page=settings.health_page,
        domain=environment.domain if is_first else _domain(inputs, application),
        nginx="\n".join(
            (
                routes.render_redirects(project.routes, environment.domains),
                *stores.directives(settings.stores, project.routes),
                nginx.render_server(mounted, locations, protection),
            )
        ),
        mounts=tuple(
            Mount(
                item.source,
                item.target,
                shared=item.source.startswith(f"{environment.terms[MOUNT]}/"),
                begins_as=shared_sources.get(item.target, "") if contract.is_instance_private(item.source) else "",
            )
            for item in paths.bind_mounts(mounted, locations)
        ),
        files={
            "php-fpm.conf": php.render_pool(
                application,
                locations,
                user=user,
                master_file=str(MASTER_FILE),
                pool_file=str(POOL_FILE),
                spare=is_first,
            ),
            "php/99-application.ini": php.render_ini(
                application,
                ini.read_text(encoding="utf-8") if ini.is_file() else None,
                php_settings,
            ),
            **(preload.render_files(contract.INSTANCES.default / name, contract.HOME, user) if preloads else {}),
        },
        environment={**process_variables, "TRIVET_NODES": str(len(environment.nodes))},
        warm_up=settings.warm_up,
        crons=tuple(
            Cron(
                # All applications share one cron schedule, so names must be unique across them.
                name=item.name if is_first else f"{application.name}-{item.name}",
                command=item.command,
                times=cron.expand(item.spec, f"{application.name}/{item.name}"),
                any_day=cron.matches_either_day(item.spec),
                timeout_seconds=item.timeout_seconds,
                shutdown_seconds=item.shutdown_timeout_seconds,
                timezone=application.timezone,
            )
            for item in application.crons
        ),
        workers=application.workers,
        sites=sites.render_sites(project.routes, inputs.served, name) if is_first else {},
        address=addresses[application.name],
        beside=beside,
        php=application.version,
        extensions=extensions_of(application),
        disabled_extensions=tuple(map(normalize_extension, application.disabled_extensions)),
        hooks={hook: application.hooks[hook] for hook in contract.HOOKS if hook in application.hooks},
    )
    return (
        replace(
            instance,
            nginx=cache.add_instance_header(instance.nginx, name),
            sites=cache.exclude_tagged_pages(instance.sites),
        )
        if cached
        else instance
    )


def _domain(inputs: _Inputs, application: Application) -> str:
    """Return the first non-wildcard host routed to the application, or else the environment's domain."""
    hosts = (item.host for item in routes.upstreams(inputs.project.routes) if item.application == application.name)
    return next((host for host in hosts if "*" not in host), inputs.environment.domain)


def _locations(environment: Environment, application: Application, release: Release, name: str) -> ReleasePaths:
    shared = Path(environment.terms[MOUNT])
    local = contract.LOCAL.default / application.name
    # The application named in the inventory uses the volume's root. Others use a subdirectory.
    main = environment.application is not None and environment.application.name == application.name
    return ReleasePaths(
        release=str(contract.RELEASES.default / release.name / "app"),
        shared=str(shared if main else shared / application.name),
        local=str(local),
        temporary=str(local / "tmp"),
        socket=str(contract.SOCKETS.default / f"{name}.sock"),
        home=contract.HOME,
        generated=str(contract.GENERATED.default / name),
        settings=str(shared / contract.PRIVATE_MOUNTS / name),
    )


def _application_key(environment: Environment) -> str:
    key = (environment.variables.get("trivet_secrets") or {}).get("application_key")
    if not key:
        raise InputError(
            f"{environment.name} lacks the secret application_key, from which database passwords are derived",
            f"trivet converge {environment.label} generates it",
        )
    return str(key)


REDIS_TYPES = ("redis", "redis-persistent", "valkey", "valkey-persistent")


def _endpoints(project: Project, application: Application) -> Iterator[tuple[Service, str]]:
    services = {service.id: service for service in project.services}
    for item in application.relationships:
        if item.service in services:
            yield services[item.service], item.endpoint


def _logins(environment: Environment, project: Project, application: Application) -> dict[tuple[str, str], Login]:
    """Return the credentials for each of the application's relationships, by service and endpoint."""
    secrets = environment.variables["trivet_secrets"]
    logins = {}
    for service, endpoint in _endpoints(project, application):
        if service.type in DATABASES:
            account = _account(environment, application, service, endpoint)
            logins[service.id, endpoint] = Login(account.user, account.password)
        elif service.type in REDIS_TYPES:
            logins[service.id, endpoint] = Login(password=secrets["redis_password"])
        elif service.type == "rabbitmq":
            logins[service.id, endpoint] = Login(environment.terms[rabbitmq.USER], secrets["rabbitmq_password"])
    return logins


def _accounts(inputs: _Inputs, application: Application) -> tuple[Account, ...]:
    accounts: dict[str, Account] = {}
    for service, endpoint in _endpoints(inputs.project, application):
        if service.type in DATABASES:
            account = _account(inputs.environment, application, service, endpoint)
            accounts[account.user] = account
    return tuple(accounts.values())


def _account(environment: Environment, application: Application, service: Service, endpoint: str) -> Account:
    rights = {
        database_name(application.name, service.id, schema): right
        for schema, right in endpoint_privileges(service, endpoint).items()
    }
    user = user_name(application.name, service.id, endpoint)
    return Account(user, derive_password(_application_key(environment), application.name, service.id, endpoint), rights)
