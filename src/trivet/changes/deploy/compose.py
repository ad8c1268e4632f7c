# SPDX-License-Identifier: GPL-3.0-or-later
"""What a release runs with in an environment: the description of an instance, and the accounts that it needs.

Touches nothing.
"""

from __future__ import annotations

import hashlib
import json
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from trivet.changes.deploy.compatibility import check_runtime
from trivet.changes.deploy.database import Account, password, user_name
from trivet.changes.deploy.plan import Data
from trivet.errors import InputError
from trivet.model import Environment
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.application.schedule import Cron
from trivet.node.specs import application as contract
from trivet.node.specs import rabbitmq
from trivet.node.specs.cache import ENABLED as CACHE_ENABLED
from trivet.node.specs.files import MOUNT
from trivet.node.specs.php import canonical
from trivet.release.build import Release
from trivet.release.build.recipe import extensions_of
from trivet.release.project import Project, cron
from trivet.release.project.application import Application
from trivet.release.project.services import DATABASES, Service
from trivet.release.project.variables import for_php
from trivet.release.runtime import access, cache, nginx, paths, php, routes, sites, stores, variables
from trivet.release.runtime.access import Login, Reach, database_name, rights_of
from trivet.release.runtime.generated import runs_magento, with_own_folders
from trivet.release.runtime.mail import smtp_host
from trivet.release.runtime.paths import Places
from trivet.release.runtime.private import Protection

MASTER_FILE, POOL_FILE = "/etc/trivet/php-fpm/master.conf", "/etc/trivet/php-fpm/pool.conf"
"""Written by the role ``php_fpm``: what a master and its pool get of their node."""
UNNAMED = "0" * 8
"""Stands for what is not known before everything else is: the name follows from the rest."""


@dataclass(frozen=True, slots=True)
class Composed:
    """What a deploy brings to the nodes beside the code."""

    instance: Instance
    accounts: tuple[Account, ...]
    beside: tuple[Release, ...] = ()
    """The releases of the project's other applications."""
    cores: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """Of each Solr that they relate to, with their files: by its id and their names."""

    @property
    def data(self) -> Data:
        """Where it keeps its data."""
        databases = (name for account in self.accounts for name in account.rights)
        mounts = (mount.source for mount in self.instance.mounts if mount.shared)
        return Data(self.instance.application, frozenset(databases), frozenset(mounts))


def compose(
    environment: Environment,
    project: Project,
    application: Application,
    release: Release,
    files: Path,
    custom: Mapping[str, str],
    reach: Reach | None = None,
    beside: Sequence[tuple[Application, Release]] = (),
) -> Composed:
    """Describe the instance of a release in an environment.

    Args:
        files: folder with the project's files.
        custom: variables of the environment, by names as the platform has them.
        reach: where its services are found; by default as on a node.
        beside: the project's other applications, which go live with it.

    Raises:
        InputError: the environment does not have what the application asks for.
    """
    check_runtime(environment, project, application)
    if reach is None:
        _check_cores(environment, project)
    given = _Given(environment, project, files, custom, reach, (application.name, *(item.name for item, _ in beside)))
    others = []
    for item, its in beside:
        check_runtime(environment, project, item, proxied=False)
        others.append(_named(given, item, its, ()))
    accounts = [account for name in (application, *(item for item, _ in beside)) for account in _accounts(given, name)]
    instance = _named(given, application, release, tuple(others))
    related = {item.service for one in (application, *(item for item, _ in beside)) for item in one.relationships}
    cores = {
        service: {name: core.packed(files) for name, core in its.items()}
        for service, its in project.cores.items()
        if service in related
    }
    return Composed(instance, tuple(accounts), tuple(its for _, its in beside), cores)


@dataclass(frozen=True, slots=True)
class _Given:
    """What all applications of a deploy have in common; ``served`` are their names, the first answers by default."""

    environment: Environment
    project: Project
    files: Path
    custom: Mapping[str, str]
    reach: Reach | None
    served: tuple[str, ...]


def _named(given: _Given, application: Application, release: Release, beside: tuple[Instance, ...]) -> Instance:
    """The instance. Each deploy has a new one: what its hook generates must not be what customers get meanwhile.

    One of another application, which the deploy may leave as it is, has the name that follows from what it runs with.
    """
    draft = _instance(given, application, release, f"{release.name}-{UNNAMED}", beside)
    is_new = application.name == given.served[0] or any(contract.is_own(item.source) for item in draft.mounts)
    runs_with = [draft.to_dict(), time.time_ns() if is_new else 0]
    made = hashlib.sha256(json.dumps(runs_with, sort_keys=True).encode()).hexdigest()[:8]
    return _instance(given, application, release, f"{release.name}-{made}", beside)


def _check_cores(environment: Environment, project: Project) -> None:
    """Nodes have one Solr for all such services; a branch environment has one for each."""
    seen: dict[str, str] = {}
    for service, cores in project.cores.items():
        for name, core in cores.items():
            if (first := seen.setdefault(name, service)) != service:
                raise InputError(
                    f"{core.key}: {first} has a core {name} too, and {environment.name} has one Solr for both",
                    "give each core a name of its own under `cores`",
                )


def _instance(
    given: _Given, application: Application, release: Release, name: str, beside: tuple[Instance, ...]
) -> Instance:
    environment, project, custom = given.environment, given.project, given.custom
    where = _places(environment, application, release, name)
    # A branch environment is one machine: what its hook generates is on its disk already.
    former = {item.target: item.source for item in paths.mounts(application, where)}
    mounted = application
    if given.reach is None:
        mounted = with_own_folders(application, given.files, custom, release.parts)
    inside = application.root.strip("/")
    ini = given.files / inside / "php.ini"
    addresses = sites.addresses(given.served)
    is_first = application.name == given.served[0]
    own = project.own(application.name)
    logins = _logins(environment, project, application)
    of_process = variables.variables(
        project,
        application,
        environment=environment.branch,
        project_id=environment.name,
        tree=release.tree,
        services=access.accesses(project, application, environment.terms, logins, given.reach, addresses),
        domains=environment.domains,
        custom=custom,
        entropy=password(_key(environment), "project", "entropy"),
        smtp_host=smtp_host(environment.variables),
    )
    user = str(environment.variables["trivet_application"]["user"])
    cached = given.reach is None and environment.terms[CACHE_ENABLED]
    of_php = for_php(custom)
    protection = None
    if runs_magento(application, given.files, release.parts):
        protection = Protection(own.public)
        of_php = {**of_php, **php.MAGENTO_INI}
        of_process = cache.magento_variables(of_process) if cached else of_process
    made = Instance(
        name=name,
        release=release.name,
        application=application.name,
        user=user,
        archive_sha256=release.sha256,
        health_page=own.health_page,
        domain=environment.domain if is_first else _domain(given, application),
        nginx="\n".join(
            (
                routes.redirects(project.routes, environment.domains),
                *stores.directives(own.stores, project.routes),
                nginx.server(mounted, where, protection),
            )
        ),
        mounts=tuple(
            Mount(
                item.source,
                item.target,
                shared=item.source.startswith(f"{environment.terms[MOUNT]}/"),
                begins_as=former.get(item.target, "") if contract.is_own(item.source) else "",
            )
            for item in paths.mounts(mounted, where)
        ),
        files={
            "php-fpm.conf": php.pool(
                application, where, user=user, master_file=MASTER_FILE, pool_file=POOL_FILE, spare=is_first
            ),
            "php/99-application.ini": php.ini(
                application,
                ini.read_text(encoding="utf-8") if ini.is_file() else None,
                of_php,
            ),
        },
        environment={**of_process, "TRIVET_NODES": str(len(environment.nodes))},
        warm_up=own.warm_up,
        crons=tuple(
            Cron(
                # All applications of an environment have one schedule.
                name=item.name if is_first else f"{application.name}-{item.name}",
                command=item.command,
                times=cron.times(item.spec, f"{application.name}/{item.name}"),
                any_day=cron.any_day(item.spec),
                timeout_seconds=item.timeout_seconds,
                shutdown_seconds=item.shutdown_timeout_seconds,
                timezone=application.timezone,
            )
            for item in application.crons
        ),
        workers=application.workers,
        sites=sites.sites(project.routes, given.served, name) if is_first else {},
        address=addresses[application.name],
        beside=beside,
        php=application.version,
        extensions=extensions_of(application),
        disabled_extensions=tuple(map(canonical, application.disabled_extensions)),
        hooks={hook: application.hooks[hook] for hook in contract.HOOKS if hook in application.hooks},
    )
    return replace(made, nginx=cache.server(made.nginx, name), sites=cache.sites(made.sites)) if cached else made


def _domain(given: _Given, application: Application) -> str:
    """The first host that leads to an application; the environment's own where none does."""
    found = (item.host for item in routes.upstreams(given.project.routes) if item.application == application.name)
    return next((host for host in found if "*" not in host), given.environment.domain)


def _places(environment: Environment, application: Application, release: Release, name: str) -> Places:
    shared = Path(environment.terms[MOUNT])
    local = contract.LOCAL.default / application.name
    # The application that the inventory names has the volume as its own; others have a folder of it.
    main = environment.application is not None and environment.application.name == application.name
    return Places(
        release=str(contract.RELEASES.default / release.name / "app"),
        shared=str(shared if main else shared / application.name),
        local=str(local),
        temporary=str(local / "tmp"),
        socket=str(contract.SOCKETS.default / f"{name}.sock"),
        home=contract.HOME,
        generated=str(contract.GENERATED.default / name),
        settings=str(shared / contract.OWN / name),
    )


def _key(environment: Environment) -> str:
    key = (environment.variables.get("trivet_secrets") or {}).get("application_key")
    if not key:
        raise InputError(
            f"{environment.name} has no secret application_key, from which accounts get their passwords",
            f"trivet converge {environment.label} generates it",
        )
    return str(key)


REDIS = ("redis", "redis-persistent", "valkey", "valkey-persistent")


def _logins(environment: Environment, project: Project, application: Application) -> dict[tuple[str, str], Login]:
    """By what the application enters each endpoint that it relates to, by service and endpoint."""
    known = {service.id: service for service in project.services}
    secrets = environment.variables["trivet_secrets"]
    found = {}
    for item in application.relationships:
        service = known.get(item.service)
        if service is not None and service.type in DATABASES:
            account = _account(environment, application, service, item.endpoint)
            found[item.service, item.endpoint] = Login(account.user, account.password)
        elif service is not None and service.type in REDIS:
            found[item.service, item.endpoint] = Login(password=secrets["redis_password"])
        elif service is not None and service.type == "rabbitmq":
            login = Login(environment.terms[rabbitmq.USER], secrets["rabbitmq_password"])
            found[item.service, item.endpoint] = login
    return found


def _accounts(given: _Given, application: Application) -> tuple[Account, ...]:
    """One account for each endpoint of a database that the application relates to."""
    known = {service.id: service for service in given.project.services}
    made: dict[str, Account] = {}
    for relationship in application.relationships:
        service = known.get(relationship.service)
        if service is None or service.type not in DATABASES:
            continue
        account = _account(given.environment, application, service, relationship.endpoint)
        made[account.user] = account
    return tuple(made.values())


def _account(environment: Environment, application: Application, service: Service, endpoint: str) -> Account:
    rights = {
        database_name(application.name, service.id, schema): right
        for schema, right in rights_of(service, endpoint).items()
    }
    user = user_name(application.name, service.id, endpoint)
    return Account(user, password(_key(environment), application.name, service.id, endpoint), rights)
