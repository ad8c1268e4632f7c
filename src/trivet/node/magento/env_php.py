# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute, read and write ``app/etc/env.php``."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.magento.inputs import Endpoint, Inputs
from trivet.node.specs.database import CLIENT_DEFAULT_PORT
from trivet.node.specs.magento import ENV_FILE

Values = dict[str, Any]

PRESERVED_KEYS = ("install", "cache_types", "downloadable_domains", "cron", "trivet")
"""Keys that Magento, an operator or an earlier deploy has set. All others are computed at every deploy."""
SESSION_DATABASE, CACHE_DATABASE, PAGE_CACHE_DATABASE = 0, 1, 2
MAX_MESSAGES = 1000
FRONT_NAME = re.compile(r"[A-Za-z0-9_-]+")
FILE_MODE = 0o640


def compute_values(
    inputs: Inputs, previous: Values, *, key: str, table_prefix: str, cache_prefix: str, search: Values
) -> Values:
    """Compute the content of ``env.php`` for this deploy. Pure.

    Args:
        previous: The file's current content.
        key: The encryption keys, one per line.
        cache_prefix: Prefix of this release's cache entries.
        search: See :func:`search_settings`.
    """
    values: Values = {
        **{name: previous[name] for name in PRESERVED_KEYS if name in previous},
        "MAGE_MODE": "production",
        "backend": {"frontName": _front_name(inputs, previous)},
        "crypt": {"key": key},
        "db": {"table_prefix": table_prefix, "connection": {"default": _connection(inputs.database)}},
        "resource": {"default_setup": {"connection": "default"}},
        "cache": _cache(inputs, cache_prefix),
        "session": _session(inputs.endpoint("redis-session", "valkey-session")),
        # Galera does not replicate GET_LOCK.
        "lock": {"provider": "file", "config": {"path": inputs.platform("LOCKS_DIR")}},
        "queue": _queue(inputs.endpoint("rabbitmq")),
        "cron_consumers_runner": {"cron_run": True, "max_messages": MAX_MESSAGES, "consumers": []},
        "directories": {"document_root_is_pub": True},
        "remote_storage": {"driver": "file"},
        "force_html_minification": 1,
        "x-frame-options": "SAMEORIGIN",
        **({"system": {"default": search}} if search else {}),
    }
    return merged(values, inputs.settings.get("env", {}))


def search_settings(endpoint: Endpoint, server: Mapping[str, Any], modules: Collection[str]) -> Values:
    """Return the locked store settings for a search server. Pure.

    Args:
        server: The ``version`` object of the server's root document.
        modules: The enabled modules.
    """
    if "Smile_ElasticsuiteCore" in modules:
        client = {"servers": f"{endpoint['host']}:{endpoint['port']}"}
        return {
            "catalog": {"search": {"engine": "elasticsuite"}},
            "smile_elasticsuite_core_base_settings": {"es_client": client},
        }
    if server.get("distribution") == "opensearch":
        # Before 2.4.6, Magento reaches OpenSearch through its Elasticsearch 7 client.
        engine = "opensearch" if "Magento_OpenSearch" in modules else "elasticsearch7"
    else:
        engine = "elasticsearch7" if str(server.get("number")).startswith("7.") else "elasticsearch8"
    settings = {"server_hostname": endpoint["host"], "server_port": str(endpoint["port"]), "enable_auth": "0"}
    return {"catalog": {"search": {"engine": engine, **{f"{engine}_{name}": item for name, item in settings.items()}}}}


def merged(base: Values, overrides: Mapping[str, Any]) -> Values:
    """Merge mappings recursively. ``None`` removes a key."""
    result = dict(base)
    for name, value in overrides.items():
        if value is None:
            result.pop(name, None)
        elif isinstance(value, dict):
            result[name] = merged(result[name] if isinstance(result.get(name), dict) else {}, value)
        else:
            result[name] = value
    return result


def get_nested(values: Any, *path: str) -> Any:
    for name in path:
        values = values.get(name) if isinstance(values, dict) else None
    return values


def read(path: str = ENV_FILE) -> Values:
    """Return the array that a PHP file returns, or an empty one if it is absent. Raise ``AgentError`` if invalid."""
    if not Path(path).exists():
        return {}
    program = "$values = require $argv[1]; echo PHP_EOL, json_encode((object) $values, JSON_THROW_ON_ERROR);"
    result = subprocess.run(["php", "-r", program, "--", path], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise AgentError(f"{path} cannot be read: {(result.stderr or result.stdout).strip()}")
    return dict(json.loads(result.stdout.rpartition("\n")[2]))


def write(values: Values) -> None:
    replace_file(Path(ENV_FILE), f"<?php\nreturn {literal(values)};\n", FILE_MODE)


def literal(value: Any, indent: str = "") -> str:
    """Format a JSON value as PHP source."""
    if isinstance(value, str):
        return "'" + value.replace("\\", "\\\\").replace("'", "\\'") + "'"
    if not isinstance(value, dict | list):
        return json.dumps(value)
    inner = indent + "    "
    if isinstance(value, dict):
        items = [f"{literal(name)} => {literal(item, inner)}" for name, item in value.items()]
    else:
        items = [literal(item, inner) for item in value]
    return "[\n" + "".join(f"{inner}{item},\n" for item in items) + f"{indent}]" if items else "[]"


def _front_name(inputs: Inputs, previous: Values) -> str:
    name = inputs.variable("ADMIN_URL").strip("/")
    if name and not FRONT_NAME.fullmatch(name):
        raise AgentError(f"the variable ADMIN_URL is {name!r}; it must be one path segment, such as backoffice")
    return str(name or get_nested(previous, "backend", "frontName") or f"admin_{inputs.secret('admin path')[:8]}")


def _connection(database: Endpoint) -> Values:
    # With a port in the host, Magento cannot connect a second time: not after a fork, and not after a failover.
    port = "" if database["port"] == CLIENT_DEFAULT_PORT else f":{database['port']}"
    return {
        "host": f"{database['host']}{port}",
        "dbname": database["path"],
        "username": database["username"],
        "password": database["password"],
        "model": "mysql4",
        "engine": "innodb",
        "active": "1",
    }


def _cache(inputs: Inputs, prefix: str) -> Values:
    redis = inputs.endpoint("redis", "valkey")
    frontends: Values = {"default": {"id_prefix": prefix}, "page_cache": {"id_prefix": prefix}}
    for name, number in (("default", CACHE_DATABASE), ("page_cache", PAGE_CACHE_DATABASE)) if redis else ():
        assert redis is not None
        options = {"server": redis["host"], "port": redis["port"], "password": redis["password"], "database": number}
        frontends[name] |= {"backend": "Magento\\Framework\\Cache\\Backend\\Redis", "backend_options": options}
    # Without a salt, the first GraphQL request writes one into env.php.
    return {"frontend": frontends, "graphql": {"id_salt": inputs.secret("graphql cache")[:32]}}


def _session(redis: Endpoint | None) -> Values:
    if redis is None:
        return {"save": "db"}
    options = {"host": redis["host"], "port": redis["port"], "password": redis["password"]}
    return {"save": "redis", "redis": {**options, "database": SESSION_DATABASE, "disable_locking": 1}}


def _queue(broker: Endpoint | None) -> Values:
    # A consumer needs about 200 MiB, and Magento has dozens: each runs only while it has messages.
    values: Values = {"consumers_wait_for_messages": 0, "only_spawn_when_message_available": 1}
    if broker is not None:
        login = {"user": broker["username"], "password": broker["password"], "virtualhost": broker["path"]}
        values["amqp"] = {"host": broker["host"], "port": broker["port"], **login}
    return values
