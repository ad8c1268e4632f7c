# SPDX-License-Identifier: GPL-3.0-or-later
"""Sample the machine and its services. A service that does not respond yields no samples."""

from __future__ import annotations

import contextlib
import json
import os
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.health.config import HAPROXY_SOCKET, LEASE_FILE, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, unix_request
from trivet.node.health.facts import LeaseMode
from trivet.node.services.database.server import run_sql
from trivet.node.services.guard import proxy, store
from trivet.node.services.guard.rule_set import MAINTENANCE
from trivet.node.services.host.collect import disks, memory_mib, parse_vote
from trivet.node.services.metrics.samples import Sample, format_labels
from trivet.node.services.proxy.collect import stat_rows
from trivet.node.services.proxy.haproxy import Runtime
from trivet.node.services.redis.collect import RedisClient, RedisReplyError
from trivet.node.specs import redis

TIMEOUT_SECONDS = 2.0
MIB = 1024 * 1024
FAILURES = (AgentError, NoAnswer, RedisReplyError, OSError, ValueError, KeyError)
DATABASE_METRICS = {
    "Questions": "database_statements_total",
    "Slow_queries": "database_slow_statements_total",
    "Threads_connected": "database_connections",
    "Threads_running": "database_running_statements",
    "Innodb_row_lock_waits": "database_lock_waits_total",
    "Innodb_buffer_pool_reads": "database_disk_reads_total",
    "wsrep_flow_control_sent": "database_flow_control_sent_total",
}
REQUEST_COUNTERS = {("public", "FRONTEND"): 1, ("edge_relay", "BACKEND"): -1}
"""Signs for counting customer requests: all incoming requests minus the edges' own."""
REDIS_METRICS = {
    "used_memory": "redis_memory_bytes",
    "maxmemory": "redis_memory_limit_bytes",
    "evicted_keys": "redis_evictions_total",
    "total_commands_processed": "redis_commands_total",
}


def read_samples(config: NodeConfig) -> list[Sample]:
    samples: list[Sample] = []
    for read in (_machine, _proxy, *(() if config.web_only else (_guard, _change, _database, _redis))):
        with contextlib.suppress(*FAILURES):
            samples += read(config)
    return samples


def requests_in_flight() -> int | None:
    """Return the number of active and queued web requests in this node's HAProxy, or None if unavailable."""
    with contextlib.suppress(*FAILURES):
        for row in _stat("web 2 -1"):
            return int(row["scur"])
    return None


def _stat(selector: str) -> list[dict[str, str]]:
    return list(stat_rows(unix_request(HAPROXY_SOCKET, f"show stat {selector}\n", Deadline(TIMEOUT_SECONDS))))


def _machine(config: NodeConfig) -> Iterator[Sample]:
    with Path("/proc/stat").open(encoding="ascii") as stream:
        user, nice, system, idle, waiting, hard, soft, stolen = map(int, stream.readline().split()[1:9])
    ticks = os.sysconf("SC_CLK_TCK")
    modes = {"busy": user + nice + system + hard + soft, "idle": idle, "iowait": waiting, "steal": stolen}
    for mode, count in modes.items():
        yield Sample("cpu_seconds_total", count / ticks, format_labels(mode=mode))
    yield Sample("cpus", len(os.sched_getaffinity(0)))
    yield Sample("web_node", int(config.web_only))
    memory = memory_mib(Path("/proc/meminfo").read_text(encoding="ascii"))
    yield Sample("memory_bytes", memory["MemTotal"] * MIB)
    yield Sample("memory_available_bytes", memory["MemAvailable"] * MIB)
    for path, disk in disks(config.written_directories).items():
        yield Sample("disk_free_bytes", disk.free_mib * MIB, format_labels(path=path))
        yield Sample("disk_free_ratio", disk.free_percent / 100, format_labels(path=path))


def _proxy(_config: NodeConfig) -> Iterator[Sample]:
    up: Counter[str] = Counter()
    answered: Counter[str] = Counter()
    for row in _stat("-1 7 -1"):
        if sign := REQUEST_COUNTERS.get((row["pxname"], row["svname"])):
            answered.update({status: sign * int(row[f"hrsp_{status}"]) for status in ("2xx", "3xx", "4xx", "5xx")})
        elif row["check_status"]:
            up[row["pxname"]] += row["status"].startswith("UP") and row["weight"] != "0"
    yield from (Sample("requests_total", count, format_labels(status=status)) for status, count in answered.items())
    yield from (Sample("servers_up", count, format_labels(backend=backend)) for backend, count in up.items())


def _guard(config: NodeConfig) -> Iterator[Sample]:
    """Omit the rules that have ended, whose counters HAProxy keeps. The error rate always needs ``maintenance``."""
    rules = {MAINTENANCE, *store.load().active(time.time())}
    for rule, counts in proxy.counts(Runtime(), config.node_id).items():
        if rule in rules:
            yield Sample("guard_refused_total", counts.refused, format_labels(rule=rule))
            yield Sample("guard_watched_total", counts.watched, format_labels(rule=rule))


def _change(_config: NodeConfig) -> Iterator[Sample]:
    """Sample whether a change holds the lease. Backups do not count, because they do not affect customers."""
    content = LEASE_FILE.read_text(encoding="utf-8") if LEASE_FILE.exists() else ""
    current_vote = parse_vote(json.loads(content), time.time()) if content.strip() else None
    yield Sample("change", int(current_vote is not None and current_vote.mode == LeaseMode.HANDS_OFF))


def _database(_config: NodeConfig) -> Iterator[Sample]:
    names = ", ".join(f"'{name}'" for name in DATABASE_METRICS)
    for line in run_sql(f"SHOW GLOBAL STATUS WHERE Variable_name IN ({names})", Deadline(TIMEOUT_SECONDS)).splitlines():
        name, value = line.split("\t")
        yield Sample(DATABASE_METRICS[name], int(value))


def _redis(config: NodeConfig) -> Iterator[Sample]:
    for role, port in redis.INSTANCES.items():
        with RedisClient("127.0.0.1", config.terms[port], config.redis_password, Deadline(TIMEOUT_SECONDS)) as client:
            lines = (client.text("INFO", "memory") + client.text("INFO", "stats")).splitlines()
        for name, _, value in (line.partition(":") for line in lines):
            if name in REDIS_METRICS:
                yield Sample(REDIS_METRICS[name], int(value), format_labels(role=role))
