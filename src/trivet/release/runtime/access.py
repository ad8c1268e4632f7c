# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve an application's relationships to connection details, using the ports in the service specs."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from trivet.errors import InputError
from trivet.node.specs import rabbitmq, web
from trivet.node.specs.registry import BACKENDS
from trivet.node.specs.service_spec import Port, SettingValues
from trivet.release.project.application import Application, Relationship
from trivet.release.project.check import Project
from trivet.release.project.services import (
    DATABASES,
    DEFAULT_SCHEMA,
    MAX_DATABASE_NAME_LENGTH,
    Service,
    qualified_schema,
)
from trivet.release.project.solr import endpoint_core

HOST = "127.0.0.1"
REPLICA_SUFFIXES = ("-slave", "-replica")
"""Suffixes that mark a relationship or endpoint as read-only."""
_REDIS = ("redis", "redis-persistent", "valkey", "valkey-persistent")
_CACHES = ("redis", "valkey")
"""The relationship names under which ece-tools looks for the cache."""
_SEARCH = ("opensearch", "elasticsearch")
SCHEMES = {
    **dict.fromkeys(DATABASES, "mysql"),
    **dict.fromkeys(_REDIS, "redis"),
    **dict.fromkeys(_SEARCH, "http"),
    "rabbitmq": "amqp",
    "solr": "solr",
}


@dataclass(frozen=True)
class Login:
    """Credentials for an endpoint. A field is None if the service does not use it."""

    username: str | None = None
    password: str | None = None


@dataclass(frozen=True)
class ServiceAccess:
    """Connection details of one relationship.

    Attributes:
        service: Service id or application name.
        type: Type and version, such as ``mysql:10.6``.
        path: Schema, virtual host or Solr core, if any.
        query: Extra platform fields, such as ``is_master``.
    """

    service: str
    endpoint: str
    type: str
    scheme: str
    host: str
    port: int
    path: str | None = None
    username: str | None = None
    password: str | None = None
    query: Mapping[str, Any] = field(default_factory=dict)

    def to_dict(self, cluster: str) -> dict[str, Any]:
        """Return the entry for ``MAGENTO_CLOUD_RELATIONSHIPS``."""
        entry: dict[str, Any] = {
            "scheme": self.scheme,
            "host": self.host,
            "hostname": self.host,
            "ip": self.host,
            "port": self.port,
            "path": self.path,
            "username": self.username,
            "password": self.password,
            "rel": self.endpoint,
            "service": self.service,
            "cluster": cluster,
            "type": self.type,
            "public": False,
            "host_mapped": False,
            "fragment": None,
            "query": dict(self.query),
        }
        return {**entry, "vhost": self.path} if self.scheme == "amqp" else entry


ServiceLocator = Callable[[Relationship, Service], tuple[str, int]]
"""Returns the host and port of a relationship's service."""


def resolve_relationships(
    project: Project,
    application: Application,
    settings: SettingValues,
    logins: Mapping[tuple[str, str], Login],
    locate: ServiceLocator | None = None,
    applications: Mapping[str, str] | None = None,
) -> dict[str, ServiceAccess]:
    """Return the connection details of an application's relationships, by name.

    As on a Magento Cloud Pro cluster, each database and cache relationship gets a read-only ``<name>-slave``, which
    ece-tools uses with ``MYSQL_USE_SLAVE_CONNECTION`` or ``REDIS_USE_SLAVE_CONNECTION``. The cache gets both
    ``redis-slave`` and ``valkey-slave``, because ece-tools picks the name from ``REDIS_BACKEND`` or ``VALKEY_BACKEND``.

    If there is no session relationship, ``<name>-session`` is added and points to the persistent instance. Otherwise
    ece-tools would store sessions in the cache, which evicts keys and is not persistent.

    Args:
        logins: Credentials by (service id, endpoint); endpoints without an entry need none.
        locate: Finds a service's address; defaults to the node's local proxy.
        applications: Address of each deployed application, by name.

    Raises:
        InputError: A relationship refers to an unknown or unsupported service.
    """
    services = {service.id: service for service in project.services}

    def resolve(item: Relationship) -> ServiceAccess:
        service = services.get(item.service)
        if service is None:
            return _application_access(project, item, settings, applications or {})
        if service.type not in SCHEMES:
            raise InputError(f"relationship {item.name}: {service.label} is not supported", "trivet project check")
        login = logins.get((service.id, item.endpoint), Login())
        host, port = locate(item, service) if locate else (HOST, settings[_port(item, service)])
        return ServiceAccess(
            service=service.id,
            endpoint=item.endpoint,
            type=service.label,
            scheme=SCHEMES[service.type],
            host=host,
            port=port,
            path=_path(application, item, service, settings),
            username=login.username,
            password=login.password,
            query={"is_master": not _is_read_only(item)} if service.type in DATABASES else {},
        )

    by_name = {item.name: resolve(item) for item in application.relationships}
    caches = [item for item in application.relationships if item.name in _CACHES]
    aliases = [(item, f"{item.name}-slave") for item in application.relationships]
    aliases += [(item, f"{name}-slave") for item in caches for name in _CACHES]
    if not any(f"{name}-session" in by_name for name in _CACHES):
        aliases += [(item, f"{item.name}-session") for item in caches]
    for item, alias in aliases:
        service = services.get(item.service)
        if service is None or _is_read_only(item) or alias in by_name:
            continue
        if service.type in DATABASES or (service.type in _REDIS and not _stores_sessions(item, service)):
            by_name[alias] = resolve(replace(item, name=alias))
    return by_name


def database_name(application: str, service: str, schema: str) -> str:
    """Return the name of a schema's database on the cluster, which all database services share.

    The default schema of the default service is named after the application. Raises InputError if the name is too long.
    """
    name = re.sub(r"[^a-z0-9_]", "_", qualified_schema(application, service, schema).lower())
    if len(name) > MAX_DATABASE_NAME_LENGTH:
        raise InputError(f"the database name {name} for schema {schema} of {application} is too long")
    return name


def endpoint_privileges(service: Service, endpoint: str) -> Mapping[str, str]:
    """Return a database endpoint's privileges by schema (Adobe's guide, services/mysql.md).

    Without ``endpoints``, the single endpoint ``mysql`` has ``admin`` on every schema.
    """
    configured = service.configuration.get("endpoints") or {}
    if endpoint in configured:
        return dict(configured[endpoint].get("privileges") or {})
    return {str(schema): "admin" for schema in service.configuration.get("schemas") or [DEFAULT_SCHEMA]}


def _application_access(
    project: Project, item: Relationship, settings: SettingValues, addresses: Mapping[str, str]
) -> ServiceAccess:
    for other in project.applications:
        if other.name == item.service:
            label, host = f"{other.runtime}:{other.version}", addresses.get(other.name, HOST)
            return ServiceAccess(other.name, "http", label, "http", host, settings[web.NGINX_PORT])
    raise InputError(f"relationship {item.name}: unknown service {item.service}", "trivet project check")


def _is_read_only(item: Relationship) -> bool:
    return item.name.endswith(REPLICA_SUFFIXES) or item.endpoint.endswith(REPLICA_SUFFIXES)


def _stores_sessions(item: Relationship, service: Service) -> bool:
    return "session" in item.name or "session" in service.id or service.type.endswith("-persistent")


def _port(item: Relationship, service: Service) -> Port:
    if service.type in DATABASES:
        backend = "db_reader" if _is_read_only(item) else "db_writer"
    elif service.type in _REDIS:
        instance = "session" if _stores_sessions(item, service) else "cache"
        backend = f"redis_{instance}_{'replica' if _is_read_only(item) else 'primary'}"
    else:
        backend = "search" if service.type in _SEARCH else service.type
    port = BACKENDS[backend].local
    assert port is not None, f"{backend} has no local port"
    return port


def _path(application: Application, item: Relationship, service: Service, settings: SettingValues) -> str | None:
    if service.type == "solr":
        return f"solr/{endpoint_core(service.configuration, item.endpoint)}"
    if service.type == "rabbitmq":
        return settings[rabbitmq.VIRTUAL_HOST]
    if service.type not in DATABASES:
        return None
    endpoint = (service.configuration.get("endpoints") or {}).get(item.endpoint) or {}
    schema = endpoint.get("default_schema") or next(iter(endpoint_privileges(service, item.endpoint)), DEFAULT_SCHEMA)
    return database_name(application.name, service.id, str(schema))
