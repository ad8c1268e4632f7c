# SPDX-License-Identifier: GPL-3.0-or-later
"""Deprecated names and their replacements. Add an entry here for every rename."""

from __future__ import annotations

from collections.abc import Mapping

SERVICE_NAMES = {"galera": "database", "elasticsearch": "search", "gluster": "files", "glusterfs": "files"}
"""Service names in ``trivet recover`` and ``trivet-agent``."""
SCENARIOS = {"glusterfs-split-brain": "files-split-brain"}
ROLES = {"elasticsearch": "search", "glusterfs": "files", "mariadb_galera": "database"}

_RENAMED_WITH_ROLE = {
    "elasticsearch": (
        *("cpus", "engine", "extra_settings", "fault_detection_retries", "fault_detection_timeout", "heap_mib"),
        *("http_port", "memory_lock", "mmap", "package_files", "packages", "recovery_after_time"),
        *("recovery_bytes_per_second", "repository_key_file", "repository_key_fingerprint"),
        *("repository_local_directory", "repository_source", "transport_port", "version", "watermark_flood_stage"),
        *("watermark_high", "watermark_low"),
    ),
    "glusterfs": (
        *("attribute_timeout_seconds", "brick", "brick_on_root_filesystem", "cache_mib", "entry_timeout_seconds"),
        *("heal_timeout_seconds", "mount", "negative_timeout_seconds", "packages", "ping_timeout_seconds"),
        *("start_timeout_seconds", "volume", "volume_options"),
    ),
    "mariadb_galera": (
        *("applier_threads", "buffer_pool_mib", "cluster_name", "extra_settings", "flush_log_at_commit", "gcache_mib"),
        *("inactive_timeout", "join_retransmit_period", "keepalive_period", "max_allowed_packet_mib"),
        *("max_connections", "max_transaction_mib", "packages", "port", "redo_log_mib", "suspect_timeout"),
    ),
}
DOMAIN = "trivet_domain"
"""Held a single domain. Its replacement is a list."""
RENAMED = {
    DOMAIN: "trivet_domains",
    **{f"{role}_{end}": f"{ROLES[role]}_{end}" for role, ends in _RENAMED_WITH_ROLE.items() for end in ends},
    "elasticsearch_drain_expires": "search_disable_expires_seconds",
    "elasticsearch_drain_owner": "search_disable_owner",
    "elasticsearch_start_timeout": "search_start_timeout_seconds",
    "mariadb_galera_drain_expires": "database_disable_expires_seconds",
    "mariadb_galera_drain_owner": "database_disable_owner",
    "mariadb_galera_start_timeout": "database_start_timeout_seconds",
    "mariadb_galera_stop_timeout": "database_stop_timeout_seconds",
    "redis_role_wait": "redis_role_wait_seconds",
    "redis_start_timeout": "redis_start_timeout_seconds",
}
"""Variables whose value is carried over to the new name."""

MERGED = {
    "agent_domain": "trivet_domains",
    "haproxy_domain": "trivet_domains",
    "agent_search_engine": "search_engine",
    "store_search_engine": "search_engine",
    "base_store_uid": "trivet_application.uid",
    "base_store_gid": "trivet_application.gid",
    "glusterfs_owner": "trivet_application.user",
    "glusterfs_group": "trivet_application.user",
    "glusterfs_directories": "trivet_application.mounts",
    "haproxy_health_check_path": "trivet_application.health_page",
    "nginx_media_fallback": "trivet_application.locations",
    "nginx_static_fallback": "trivet_application.locations",
    "nginx_php_entry_points": "trivet_application.entry_points",
    "nginx_php_socket": "trivet_application.socket",
    "nginx_root": "trivet_application.document_root",
    "php_fpm_socket": "trivet_application.socket",
    "php_fpm_user": "trivet_application.user",
    "store_user": "trivet_application.user",
    "store_root": "trivet_application.home",
    "store_log_directory": "trivet_application.log_directory",
    "store_packages": "trivet_application.packages",
    "store_php_version": "php_fpm_version",
    "store_shared": "files_mount",
    "haproxy_redis_cache_port": "redis_cache_port",
    "haproxy_redis_session_port": "redis_session_port",
    "store_search_port": "search_http_port",
    "haproxy_node_address": "trivet_address",
    "store_database_local_port": "database_port",
}
"""Per-role variables that a shared variable replaced. They are not carried over, which would affect other roles."""

GONE = {
    **dict.fromkeys(
        (
            *("elasticsearch_green_timeout", "gateway_connections_timeout_seconds", "mariadb_galera_drain_timeout"),
            *("nginx_drain_expires_seconds", "nginx_drain_owner", "nginx_drain_timeout_seconds"),
            *("redis_drain_expires", "redis_drain_owner", "redis_drain_timeout"),
        ),
        "`trivet node restart` and `trivet-agent drain` drain a node",
    ),
    **dict.fromkeys(
        (
            *("gateway_check_port", "store_cache_address", "store_cache_port", "store_cache_replica_port"),
            *("store_database_address", "store_database_port", "store_search_address"),
            *("store_session_address", "store_session_port"),
        ),
        "the node's HAProxy has fixed ports",
    ),
    "mariadb_galera_databases": "the application's role or `trivet deploy` creates databases",
}
"""Variables without a replacement, and the reason."""

VARIABLES = frozenset({*RENAMED, *MERGED, *GONE})


def renamed(variables: Mapping[str, object]) -> dict[str, object]:
    """Return the values of the deprecated variables under their new names."""
    return {
        new: [variables[old]] if old == DOMAIN else variables[old] for old, new in RENAMED.items() if old in variables
    }


def fate(name: str) -> str:
    """Describe what replaced a deprecated variable."""
    if name in RENAMED:
        return f"{name} was renamed to `{RENAMED[name]}`{', a list' if name == DOMAIN else ''}"
    return f"{name} is no longer used: {f'set `{MERGED[name]}`' if name in MERGED else GONE[name]}"
