# SPDX-License-Identifier: GPL-3.0-or-later
"""How an application reaches the services that it relates to: on the node itself, at the ports of the contracts."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from trivet.errors import InputError
from trivet.node.specs import rabbitmq, web
from trivet.node.specs.contract import Port, SettingValues
from trivet.node.specs.registry import BACKENDS
from trivet.release.project.application import Application, Relationship
from trivet.release.project.check import Project
from trivet.release.project.services import DATABASES, DEFAULT_SCHEMA, Service
from trivet.release.project.solr import core_of

HOST = "127.0.0.1"
REPLICA_SUFFIXES = ("-slave", "-replica")
"""What ends the name of a relationship, or of an endpoint, that only reads."""
LONGEST_NAME = 64
_REDIS = ("redis", "redis-persistent", "valkey", "valkey-persistent")
_CACHES = ("redis", "valkey")
"""Names of a relationship to the cache that ece-tools looks for."""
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
    """By what an endpoint is entered.

    Attributes:
        username: None where the service knows none, as Redis.
        password: None where none is asked.
    """

    username: str | None = None
    password: str | None = None


@dataclass(frozen=True)
class ServiceAccess:
    """What an endpoint of a service is on a node.

    Attributes:
        service: its id, or the name of an application.
        endpoint: its name.
        type: as the file names it, such as ``mysql:10.6``.
        path: schema, virtual host or core; None where there is none.
        query: what the platform adds, such as ``is_master``.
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
        """As it stands in ``MAGENTO_CLOUD_RELATIONSHIPS``."""
        found: dict[str, Any] = {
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
        return {**found, "vhost": self.path} if self.scheme == "amqp" else found


Reach = Callable[[Relationship, Service], tuple[str, int]]
"""Host and port at which an application finds what it relates to."""


def on_node(terms: SettingValues) -> Reach:
    """Where a node's applications find services: at the proxy of the node itself."""
    return lambda item, service: (HOST, terms[_port(item, service)])


def accesses(
    project: Project,
    application: Application,
    terms: SettingValues,
    logins: Mapping[tuple[str, str], Login],
    reach: Reach | None = None,
    applications: Mapping[str, str] | None = None,
) -> dict[str, ServiceAccess]:
    """The endpoints that an application relates to, by the name of the relationship.

    A relationship to a database or to the cache gets a twin that only reads, ``<name>-slave``, as every Pro cluster
    has: ece-tools asks for it when ``MYSQL_USE_SLAVE_CONNECTION`` or ``REDIS_USE_SLAVE_CONNECTION`` is set. That of the
    cache has both names, ``redis-slave`` and ``valkey-slave``: ece-tools takes the one of the backend that
    ``REDIS_BACKEND`` or ``VALKEY_BACKEND`` sets, whatever the relationship is called.

    Without a relationship for sessions, the cache also gets the twin ``<name>-session``, which leads to the persistent
    instance. ece-tools would otherwise keep sessions in the cache, which evicts keys and saves nothing.

    Args:
        project: that the application is part of.
        application: whose relationships are meant.
        terms: the ports of the environment.
        logins: by service id and endpoint; one that is missing needs none.
        reach: where services are found; by default as on a node.
        applications: the addresses of the applications that are served, by their names.

    Raises:
        InputError: a relationship leads to what this installation does not have.
    """
    at = applications or {}
    found: dict[str, ServiceAccess] = {}
    for item in application.relationships:
        found[item.name] = _access(project, application, item, terms, logins, reach or on_node(terms), at)
    twins = [(item, f"{item.name}-slave") for item in application.relationships]
    twins += [(item, f"{name}-slave") for item in application.relationships if item.name in _CACHES for name in _CACHES]
    if not any(f"{name}-session" in found for name in _CACHES):
        twins += [(item, f"{item.name}-session") for item in application.relationships if item.name in _CACHES]
    for item, twin in twins:
        service = _service(project, item)
        if service is None or _reads(item) or twin in found:
            continue
        if service.type in DATABASES or (service.type in _REDIS and not _keeps_sessions(item, service)):
            twice = replace(item, name=twin)
            found[twin] = _access(project, application, twice, terms, logins, reach or on_node(terms), at)
    return found


def database_name(application: str, service: str, schema: str) -> str:
    """What a schema of a database service is called in the cluster, which is one for all of them.

    That of the first schema is the application's own name.

    Raises:
        InputError: it would be too long.
    """
    words = [application, *([service] if service not in (*DATABASES, "database") else [])]
    name = re.sub(r"[^a-z0-9_]", "_", "_".join([*words, *([schema] if schema != DEFAULT_SCHEMA else [])]).lower())
    if len(name) > LONGEST_NAME:
        raise InputError(f"the database of schema {schema} of {application} would be called {name}, which is too long")
    return name


def rights_of(service: Service, endpoint: str) -> Mapping[str, str]:
    """What an endpoint of a database may do, by schema (Adobe's guide, services/mysql.md).

    Without ``endpoints`` the one endpoint ``mysql`` is the administrator of every schema.
    """
    configured = service.configuration.get("endpoints") or {}
    if endpoint in configured:
        return dict(configured[endpoint].get("privileges") or {})
    return {str(schema): "admin" for schema in service.configuration.get("schemas") or [DEFAULT_SCHEMA]}


def _access(
    project: Project,
    application: Application,
    item: Relationship,
    terms: SettingValues,
    logins: Mapping[tuple[str, str], Login],
    reach: Reach,
    applications: Mapping[str, str],
) -> ServiceAccess:
    service = _service(project, item)
    if service is None:
        other = next((one for one in project.applications if one.name == item.service), None)
        if other is None:
            raise InputError(f"relationship {item.name}: there is no service {item.service}", "trivet project check")
        label = f"{other.runtime}:{other.version}"
        host = applications.get(other.name, HOST)
        return ServiceAccess(other.name, "http", label, "http", host, terms[web.NGINX_PORT])
    if service.type not in SCHEMES:
        raise InputError(f"relationship {item.name}: {service.label} is not to be had here", "trivet project check")
    login = logins.get((service.id, item.endpoint), Login())
    host, port = reach(item, service)
    return ServiceAccess(
        service=service.id,
        endpoint=item.endpoint,
        type=service.label,
        scheme=SCHEMES[service.type],
        host=host,
        port=port,
        path=_path(application, item, service, terms),
        username=login.username,
        password=login.password,
        query={"is_master": not _reads(item)} if service.type in DATABASES else {},
    )


def _service(project: Project, item: Relationship) -> Service | None:
    return next((service for service in project.services if service.id == item.service), None)


def _reads(item: Relationship) -> bool:
    return item.name.endswith(REPLICA_SUFFIXES) or item.endpoint.endswith(REPLICA_SUFFIXES)


def _keeps_sessions(item: Relationship, service: Service) -> bool:
    return "session" in item.name or "session" in service.id or service.type.endswith("-persistent")


def _port(item: Relationship, service: Service) -> Port:
    if service.type in DATABASES:
        backend = "db_reader" if _reads(item) else "db_writer"
    elif service.type in _REDIS:
        instance = "session" if _keeps_sessions(item, service) else "cache"
        backend = f"redis_{instance}_{'replica' if _reads(item) else 'primary'}"
    else:
        backend = "search" if service.type in _SEARCH else service.type
    port = BACKENDS[backend].local
    assert port is not None, f"{backend} is reached by applications"
    return port


def _path(application: Application, item: Relationship, service: Service, terms: SettingValues) -> str | None:
    if service.type == "solr":
        return f"solr/{core_of(service.configuration, item.endpoint)}"
    if service.type == "rabbitmq":
        return terms[rabbitmq.VIRTUAL_HOST]
    if service.type not in DATABASES:
        return None
    endpoint = (service.configuration.get("endpoints") or {}).get(item.endpoint) or {}
    schema = endpoint.get("default_schema") or next(iter(rights_of(service, item.endpoint)), DEFAULT_SCHEMA)
    return database_name(application.name, service.id, str(schema))
