# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings that follow from a node's CPUs and memory (docs/sizing.md)."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

# Platform.sh's PHP-FPM rule, which Adobe's Pro clusters use: languages/php/fpm.md.
PHP_RESERVED_MIB = 70
PHP_REQUEST_MIB = 45
PHP_CAP_FROM = 25
PHP_CAP_PER_CPU = 5
# Reserved on a web node for the system, nginx, HAProxy, the agent and the GlusterFS client.
WEB_RESERVED_MIB = 384


def php_children(memory_for_php_mib: float, cpus: int) -> int:
    """PHP-FPM children = (memory for PHP − 70 MiB) ÷ 45 MiB, at least 2, at most 5 × vCPU from 25 on."""
    children = max(2, math.ceil((memory_for_php_mib - PHP_RESERVED_MIB) / PHP_REQUEST_MIB))
    if children >= PHP_CAP_FROM:
        return max(PHP_CAP_FROM, min(children, PHP_CAP_PER_CPU * cpus))
    return children


def sizing(node: Mapping[str, Any]) -> dict[str, int]:
    """Return the settings for a service node or a web node, as MiB or counts. They include the inputs.

    Raises:
        ValueError: An input is missing or invalid.
    """
    try:
        cpus, memory, nodes = int(node["cpus"]), int(node["memory_mib"]), int(node.get("nodes", 3))
        web_nodes = int(node.get("web_nodes", 0))
    except (KeyError, TypeError, ValueError) as error:
        raise ValueError(f"sizing needs the numbers cpus and memory_mib: {error}") from error
    if min(cpus, memory, nodes) < 1 or web_nodes < 0:
        raise ValueError("sizing needs cpus, memory_mib and nodes of at least 1")
    unified_children = php_children(memory * 0.25, cpus)
    # OPcache uses memory only as it fills. Magento immediately fills 10 MiB of interned strings.
    opcache = min(512, max(128, memory // 12))
    web_children = php_children(memory - WEB_RESERVED_MIB - opcache, cpus)
    return {
        "cpus": cpus,
        "memory_mib": memory,
        "nodes": nodes,
        "web_nodes": web_nodes,
        "web_only": int(bool(node.get("web_only"))),
        "php_fpm_max_children": web_children if node.get("web_only") else unified_children,
        "opcache_mib": opcache,
        # Part of opcache_mib.
        "opcache_strings_mib": min(64, opcache // 5),
        # A unified node leaves 25 % of RAM to InnoDB; half would starve the other services.
        "mariadb_buffer_pool_mib": max(128, memory // 4),
        # Every child of every node may connect to the one writer. During a resize, another node or a web node may
        # already have twice as many children.
        "mariadb_max_connections": max(300, 2 * (unified_children * nodes + web_children * web_nodes) + 50),
        # Must cover a node's absence for an incremental transfer (IST); a rollout stops it for minutes.
        "mariadb_gcache_mib": min(4096, max(128, memory // 8)),
        "redis_cache_maxmemory_mib": max(64, memory // 16),
        "redis_session_maxmemory_mib": max(64, memory // 24),
        "search_heap_mib": min(31744, max(256, memory // 8)),
        "rabbitmq_memory_limit_mib": max(256, memory // 16),
        "cache_memory_mib": max(64, memory // 24),
        "haproxy_maxconn": max(2000, 1000 * cpus),
    }


def role_defaults(values: Mapping[str, int]) -> dict[str, int]:
    """Return the role variables whose defaults follow from the result of :func:`sizing`.

    A template test compares them with the roles.
    """
    return {
        "cache_memory_mib": values["cache_memory_mib"],
        "database_applier_threads": max(4, 2 * values["cpus"]),
        "database_buffer_pool_mib": values["mariadb_buffer_pool_mib"],
        "database_gcache_mib": values["mariadb_gcache_mib"],
        "database_max_connections": values["mariadb_max_connections"],
        "haproxy_maxconn": values["haproxy_maxconn"],
        "haproxy_threads": values["cpus"],
        "haproxy_web_server_maxconn": max(64, 4 * values["php_fpm_max_children"]),
        "php_fpm_max_children": values["php_fpm_max_children"],
        "php_fpm_opcache_mib": values["opcache_mib"],
        "php_fpm_opcache_strings_mib": values["opcache_strings_mib"],
        "rabbitmq_memory_limit_mib": values["rabbitmq_memory_limit_mib"],
        "rabbitmq_wal_max_mib": values["rabbitmq_memory_limit_mib"] // 4,
        "redis_cache_maxmemory_mib": values["redis_cache_maxmemory_mib"],
        "redis_session_maxmemory_mib": values["redis_session_maxmemory_mib"],
        "search_cpus": values["cpus"],
        "search_heap_mib": values["search_heap_mib"],
    }


VARIABLES = tuple(role_defaults(sizing({"cpus": 1, "memory_mib": 1})))
