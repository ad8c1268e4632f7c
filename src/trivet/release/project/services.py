# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse ``services.yaml`` (Adobe's guide, services/*.md; Platform.sh's documentation)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from trivet.release.project import keys
from trivet.release.project.findings import Report, did_you_mean, unknown
from trivet.release.project.reader import Table, to_plain
from trivet.release.project.section import Section

MIN_DISK_MB = 128
MAX_PACKET_MB = 100
PRIVILEGES = ("ro", "rw", "admin")
DATABASES = ("mysql", "mariadb")
VARNISH = "varnish"
DEFAULT_SCHEMA = "main"
MAX_DATABASE_NAME_LENGTH = 64
CONTAINER_ID = re.compile(r"(?!app$)[a-z](?:[a-z0-9-]{0,40}[a-z0-9])?")
"""Service ids that are valid as container names in a branch environment."""


@dataclass(frozen=True)
class Family:
    """A service type.

    Attributes:
        endpoints: Endpoint names; the first is the default.
        disk: Whether the service stores data on its own disk.
        oldest: Minimum version required by Magento 2.4.3; empty if there is no minimum.
        served: Whether Trivet provides this service.
    """

    endpoints: tuple[str, ...]
    disk: bool = True
    oldest: str = ""
    served: bool = True


_MYSQL = Family(("mysql",), oldest="10.4")
_REDIS = Family(("redis", "redis-replica"), disk=False, oldest="6")
_VALKEY = Family(("valkey", "valkey-replica"), disk=False)
FAMILIES: Mapping[str, Family] = {
    "mysql": _MYSQL,
    "mariadb": _MYSQL,
    "redis": _REDIS,
    "redis-persistent": Family(_REDIS.endpoints, oldest=_REDIS.oldest),
    "valkey": _VALKEY,
    "valkey-persistent": Family(_VALKEY.endpoints),
    "opensearch": Family(("opensearch",)),
    "elasticsearch": Family(("elasticsearch",), oldest="7"),
    "rabbitmq": Family(("rabbitmq",)),
    "solr": Family(("solr",), oldest="9"),
    **{
        name: Family((endpoint,), served=False)
        for name, endpoint in {
            "activemq-artemis": "artemis",
            "chrome-headless": "http",
            "gotenberg": "http",
            "influxdb": "influxdb",
            "kafka": "kafka",
            "memcached": "memcached",
            "mongodb": "mongodb",
            "network-storage": "network-storage",
            "oracle-mysql": "mysql",
            "postgresql": "postgresql",
            "varnish": "http",
            "vault-kms": "vault-kms",
        }.items()
    },
}


@dataclass(frozen=True)
class Service:
    """A service of a project.

    Attributes:
        id: Its key in the file. Renaming it creates a new, empty service.
        type: Family name, such as ``mysql``.
        version: As written, such as ``10.6``; may be empty.
        disk_mb: None if the file does not set it.
        endpoints: Endpoint names; the first is the default.
        backends: For Varnish, the applications behind it.
    """

    id: str
    type: str
    version: str
    disk_mb: int | None
    endpoints: tuple[str, ...]
    configuration: dict[str, Any]
    line: int
    backends: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        """Type and version, such as ``rabbitmq:3.11``."""
        return f"{self.type}:{self.version}" if self.version else self.type

    @property
    def served(self) -> bool:
        """Whether Trivet provides this type of service."""
        return FAMILIES[self.type].served

    def to_dict(self) -> dict[str, Any]:
        data = asdict(self)
        del data["line"], data["backends"]
        return {**data, "endpoints": list(self.endpoints)}


def read_services(table: Table | None, file: str, report: Report) -> tuple[Service, ...]:
    """Parse the services and add problems to ``report``. Services with an invalid id or type are omitted."""
    if table is None:
        return ()
    top = Section(table, file, report)
    return tuple(service for name in top if (service := _read_service(top, name)))


def _read_service(top: Section, name: str) -> Service | None:
    section = top.section(name)
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9_-]*", name):
        top.error(name, "a service id must contain only letters, digits, hyphens and underscores")
        return None
    kind, _, version = section.text("type").partition(":")
    if not kind:
        top.error(name, "`type` is missing; for example, write `type: mysql:10.6`")
        return None
    if kind not in FAMILIES:
        section.error("type", f"`{kind}` is not a valid service type{did_you_mean(kind, FAMILIES)}")
        return None
    section.check_keys(keys.SERVICE)
    family = FAMILIES[kind]
    _check_version(section, kind, version, family)
    configuration = section.section("configuration", keys.CONFIGURATION)
    if configuration.has("properties"):
        advice = "set `database_max_allowed_packet_mib` or `database_extra_settings` in the inventory"
        configuration.warning("properties", f"is ignored: {advice}")
    _check_family(section, configuration, kind)
    settings = to_plain(configuration.table)
    if kind in DATABASES:
        schemas = configuration.texts("schemas", (DEFAULT_SCHEMA,))
        _check_mysql(configuration, schemas)
        if isinstance(settings.get("endpoints"), dict):
            settings["endpoints"] = {key: endpoint or {} for key, endpoint in settings["endpoints"].items()}
        settings |= {"schemas": list(schemas)} if configuration.has("schemas") else {}
    if family.served and not CONTAINER_ID.fullmatch(name):
        rule = "use at most 42 lower-case letters, digits and hyphens, starting with a letter; `app` is reserved"
        top.warning(name, f"this id is not valid in branch environments; {rule}")
    return Service(
        id=name,
        type=kind,
        version=version,
        disk_mb=read_disk(section) if family.disk else section.number("disk"),
        endpoints=tuple(configuration.section("endpoints")) or family.endpoints,
        configuration=settings,
        line=section.table.line,
        backends=_backends(section) if kind == VARNISH else (),
    )


def _check_family(section: Section, configuration: Section, kind: str) -> None:
    """Warn about keys that apply only to other service types."""
    reason = f"for a service of type `{kind}`"
    if kind != VARNISH:
        section.warn_no_effect(["relationships"], reason)
    if kind not in DATABASES:
        configuration.warn_no_effect(["schemas"], reason)
    if kind != "solr":
        configuration.warn_no_effect(["cores", "configsets", "core_config"], reason)
    if kind not in (*DATABASES, "solr") and configuration.has("endpoints"):
        configuration.warning("endpoints", f"only the endpoint names have an effect {reason}")


def _backends(section: Section) -> tuple[str, ...]:
    """Return the targets of a service's relationships, written in the short or long form."""
    relationships = to_plain(section.value("relationships"))
    return tuple(
        str((target.get("service") if isinstance(target, dict) else target) or name).partition(":")[0]
        for name, target in (relationships.items() if isinstance(relationships, dict) else ())
    )


def read_disk(section: Section) -> int | None:
    """Return ``disk`` in megabytes, and report a value below the platform's minimum."""
    size = section.number("disk")
    if size is not None and size < MIN_DISK_MB:
        section.error("disk", f"{size} is below the minimum of {MIN_DISK_MB} MB")
    return size


def qualified_schema(application: str, service: str, schema: str) -> str:
    """Join the names that identify a database. The default service and the default schema are left out."""
    parts = [application, *([service] if service not in (*DATABASES, "database") else [])]
    return "_".join([*parts, *([schema] if schema != DEFAULT_SCHEMA else [])])


def is_older(version: str, than: str) -> bool:
    """Return whether a version such as ``10.0`` is below ``10.4``; False if it has no digits."""
    numbers, minimum = (list(map(int, re.findall(r"\d+", text))) for text in (version, than))
    return numbers < minimum[: len(numbers)]


def _check_version(section: Section, kind: str, version: str, family: Family) -> None:
    if not version:
        section.warning("type", f"`{kind}` has no version; for example, write `{kind}:1.2`")
    elif is_older(version, family.oldest):
        instead = f"{kind} {family.oldest} or later is provided instead"
        section.warning("type", f"`{kind}:{version}` has reached end of life; {instead}")


def _check_mysql(configuration: Section, schemas: tuple[str, ...]) -> None:
    endpoints = configuration.section("endpoints")
    granted: set[str] = set()
    for name in endpoints:
        endpoint = endpoints.section(name, keys.ENDPOINT)
        default = endpoint.text("default_schema")
        if default and default not in schemas:
            endpoint.error("default_schema", unknown("schema", default, schemas))
        privileges = endpoint.section("privileges")
        granted.update(privileges)
        if not list(privileges):
            endpoints.warning(
                name, "has no `privileges`, so it cannot access any database; add `privileges: {main: admin}`"
            )
        elif default in schemas and not privileges.has(default):
            endpoint.warning("default_schema", f"the endpoint cannot use `{default}`; add it to `privileges`")
        for schema in privileges:
            if schema not in schemas:
                privileges.error(schema, unknown("schema", schema, schemas))
            if (privilege := privileges.text(schema)) not in PRIVILEGES:
                privileges.error(schema, f"`{privilege}` is not a valid privilege; use one of {', '.join(PRIVILEGES)}")
    if granted and (unused := [schema for schema in schemas if schema not in granted]):
        configuration.warning("schemas", f"`{unused[0]}` is not created, because no endpoint has `privileges` for it")
    properties = configuration.section("properties")
    packet = properties.number("max_allowed_packet")
    if packet is not None and not 1 <= packet <= MAX_PACKET_MB:
        properties.error("max_allowed_packet", f"{packet} is not between 1 and {MAX_PACKET_MB} MB")
