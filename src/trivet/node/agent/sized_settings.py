# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the roles write values that depend on the node's size.

tests/templates/test_sizing.py verifies that replacing these values gives exactly what the roles write for another size.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

MIB = 1024 * 1024
SMALL_HEAP_MIB = 1024
UNITS = "etc/systemd/system"


class Setting(NamedTuple):
    """A value in configuration files.

    Attributes:
        files: A glob pattern, relative to the root directory.
        prefix: A regular expression for the text before the value.
    """

    files: str
    prefix: str
    value: int | str


def settings(variables: Mapping[str, int], engine: str, has_cache: bool) -> Iterator[Setting]:
    """Yield the settings for these role variables. Their number and order do not depend on the values."""
    yield from _database(variables)
    yield from _redis(variables)
    yield from _php(variables)
    yield from _search(variables["search_heap_mib"], variables["search_cpus"], engine)
    yield from _haproxy(variables, has_cache)
    varnish, cache_mib = f"{UNITS}/varnish.service.d/trivet.conf", variables["cache_memory_mib"]
    yield Setting(varnish, "pages=malloc,", cache_mib)
    yield Setting(varnish, "Transient=malloc,", max(64, cache_mib // 2))
    watermark, log = (variables[f"rabbitmq_{name}_mib"] * MIB for name in ("memory_limit", "wal_max"))
    yield Setting("etc/rabbitmq/conf.d/90-trivet-live.conf", "^vm_memory_high_watermark.absolute = ", watermark)
    yield Setting("etc/rabbitmq/rabbitmq.conf", "^raft.wal_max_size_bytes = ", log)


def _database(variables: Mapping[str, int]) -> Iterator[Setting]:
    folder = "etc/mysql/mariadb.conf.d"
    live = f"{folder}/91-trivet-live.cnf"
    yield Setting(f"{folder}/90-trivet.cnf", r";gcache\.size=", variables["database_gcache_mib"])
    yield Setting(live, "^innodb_buffer_pool_size = ", variables["database_buffer_pool_mib"] * MIB)
    yield Setting(live, "^max_connections = ", variables["database_max_connections"])
    yield Setting(live, "^wsrep_slave_threads = ", variables["database_applier_threads"])


def _redis(variables: Mapping[str, int]) -> Iterator[Setting]:
    for instance in ("cache", "session"):
        limit = variables[f"redis_{instance}_maxmemory_mib"] * MIB
        yield Setting(f"etc/redis/trivet/{instance}-live.conf", "^maxmemory ", limit)
        yield Setting("etc/redis/trivet/node.json", rf'"{instance}": [^}}]*"maxmemory": "?', limit)


def _php(variables: Mapping[str, int]) -> Iterator[Setting]:
    ini, children = "etc/php/*/*/conf.d/99-trivet.ini", variables["php_fpm_max_children"]
    yield Setting(ini, "^opcache.memory_consumption = ", variables["php_fpm_opcache_mib"])
    yield Setting(ini, "^opcache.interned_strings_buffer = ", variables["php_fpm_opcache_strings_mib"])
    for pool in ("etc/trivet/php-fpm/pool.conf", "etc/php/*/fpm/php-fpm.conf"):
        yield Setting(pool, "^pm.max_children = ", children)
        yield Setting(pool, "^pm.start_servers = ", max(children // 4, 2))
        yield Setting(pool, "^pm.min_spare_servers = ", max(children // 4, 1))
        yield Setting(pool, "^pm.max_spare_servers = ", max(children // 2, 2))
    yield Setting("etc/trivet/metrics.json", '"workers": ', children)


def _search(heap_mib: int, cpus: int, engine: str) -> Iterator[Setting]:
    options, is_small = f"etc/{engine}/jvm.options.d/trivet.options", heap_mib < SMALL_HEAP_MIB
    yield Setting(options, "^-Xm[sx]", heap_mib)
    yield Setting(options, "^-XX:MaxDirectMemorySize=", max(heap_mib // 2, 64))
    for files, line, is_enabled in (
        (options, "8-13:-XX:-UseConcMarkSweepGC", is_small or cpus == 1),
        (options, "-XX:-UseG1GC", is_small or cpus == 1),
        (options, "-XX:+UseParallelGC", is_small or cpus == 1),
        (options, "-XX:ParallelGCThreads=1", cpus == 1),
        (options, "-XX:TieredStopAtLevel=1", is_small),
        (options, "-XX:ReservedCodeCacheSize=64m", is_small),
        (f"{UNITS}/{engine}.service.d/trivet.conf", "Environment=JDK_JAVA_OPTIONS=-XX:TieredStopAtLevel=1", is_small),
    ):
        yield Setting(files, "^", line if is_enabled else f"#{line}")
    # Only the role's own line follows a comment. search_extra_settings may have the same one.
    breaker = "indices.breaker.total.use_real_memory: false"
    yield Setting(f"etc/{engine}/{engine}.yml", r"^# .*\n", breaker if is_small else f"#{breaker}")


def _haproxy(variables: Mapping[str, int], has_cache: bool) -> Iterator[Setting]:
    config, connections = "etc/haproxy/haproxy.cfg", variables["haproxy_maxconn"]
    total = connections * (2 if has_cache else 1)
    yield Setting(config, "^  nbthread ", variables["haproxy_threads"])
    yield Setting(config, r"^  nbthread \d+\n  maxconn ", total)
    yield Setting(config, r"^  # .*\n  maxconn ", connections)
    yield Setting(config, r"^  default-server .* maxconn ", variables["haproxy_web_server_maxconn"])
    yield Setting(f"{UNITS}/haproxy.service.d/trivet.conf", "^LimitNOFILE=", 3 * total + 4096)
