# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover a Redis instance with corrupt data files. A replica resyncs, and a single node truncates its log.

Files are changed only if the instance is stopped and Redis's own checker rejects them. They are moved only if the
Sentinels name another node as the primary. The corrupt files are quarantined; only the oldest such sets are deleted.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from trivet.node.common.atomic import sync_tree
from trivet.node.common.command import ProgramFailed, run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.config import REDIS_DIRECTORY, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.redis.collect import RedisReplyError, query_instance
from trivet.node.services.redis.facts import RedisInstance
from trivet.node.specs.redis import ENGINE, INSTANCES

HELPER = "/usr/local/lib/trivet/redis-node"
"""Installed by the redis role. Corrects the instance's saved role, as it does before every start."""
LOG_DIRECTORY = "appendonlydir"
DATA_FILES = (LOG_DIRECTORY, "dump.rdb")
"""The files that an instance loads at startup."""
QUARANTINE_DIRECTORY = "damaged"
"""Subdirectory of the data directory, with one timestamped set of files per recovery. Redis ignores it."""
QUARANTINE_SETS_TO_KEEP = 2
SYSTEMD_SECONDS = 60.0
CHECK_SECONDS = 120.0
COPY_SECONDS = 100.0
CALL_SECONDS = 3.0
POLL_SECONDS = 0.5
SPARE_BYTES = 64 * 2**20


def resync_replica(name: str, primary: str, config: NodeConfig, directory: Path = REDIS_DIRECTORY) -> str:
    """Quarantine the instance's corrupt files, start it, and wait until it has resynced.

    Args:
        name: ``cache`` or ``session``.
        primary: the primary's address.
    """
    if primary == config.address or primary not in {member.address for member in config.members}:
        raise AgentError(f"{primary} is not another cluster member; a primary's files are never moved")
    unit, data_dir = f"redis-{name}", directory / name
    size = _require_primary(name, primary, config).used_memory
    # The unit is in a crash loop. Stop it so that it does not read the files while they are moved.
    run_command(["systemctl", "stop", unit], SYSTEMD_SECONDS)
    try:
        damage = find_corruption(data_dir, config.terms[ENGINE])
        _require_replica_role(name, primary, data_dir, config)
        _require_disk_space(data_dir, size)
        _require_primary(name, primary, config)
        quarantine_dir = quarantine_files(data_dir)
    finally:
        run_command(["systemctl", "start", "--no-block", unit], SYSTEMD_SECONDS)
    seconds = _wait_for_resync(name, primary, config)
    return f"{damage}; moved the files to {quarantine_dir}; {name} resynced from {primary} in {seconds:.0f} s"


def truncate_log(name: str, config: NodeConfig, directory: Path = REDIS_DIRECTORY) -> str:
    """Quarantine a copy of a single node's append-only file, and drop its commands from the first corrupt one on."""
    if len(config.members) > 1:
        raise AgentError("the log is truncated only on a single node; other members may have all of its data")
    unit, data_dir, engine = f"redis-{name}", directory / name, config.terms[ENGINE]
    run_command(["systemctl", "stop", unit], SYSTEMD_SECONDS)
    try:
        damage = find_corruption(data_dir, engine)
        log_dir = data_dir / LOG_DIRECTORY
        _require_disk_space(data_dir, sum(path.stat().st_size for path in log_dir.iterdir()))
        quarantine_dir = _new_quarantine_directory(data_dir)
        shutil.copytree(log_dir, quarantine_dir / LOG_DIRECTORY)
        sync_tree(quarantine_dir)
        _remove_old_quarantine_directories(data_dir)
        checker, manifest = next(check_commands(data_dir, engine))
        run_command(["sh", "-c", 'echo y | "$0" --fix "$1"', checker, manifest], CHECK_SECONDS)
    finally:
        run_command(["systemctl", "start", "--no-block", unit], SYSTEMD_SECONDS)
    # This waits until the instance has loaded the log.
    run_command(["systemctl", "start", unit], COPY_SECONDS)
    return f"{damage}; copied the files to {quarantine_dir}; dropped the writes after the corruption"


def find_corruption(data_dir: Path, engine: str) -> str:
    """Describe the corruption that the engine's checker finds. Raise AgentError if it finds none or cannot run."""
    for argv in check_commands(data_dir, engine):
        try:
            run_command(argv, CHECK_SECONDS)
        except ProgramFailed:
            return f"{Path(argv[-1]).name} is corrupt"
    raise AgentError(f"the files in {data_dir} are not corrupt; see journalctl -u redis-{data_dir.name}")


def check_commands(data_dir: Path, engine: str) -> Iterator[list[str]]:
    """Yield the command that checks the append-only file or, if there is none, the snapshot."""
    manifests = sorted((data_dir / LOG_DIRECTORY).glob("*.manifest"))
    if manifests:
        yield [f"{engine}-check-aof", str(manifests[0])]
    elif (data_dir / "dump.rdb").exists():
        yield [f"{engine}-check-rdb", str(data_dir / "dump.rdb")]


def quarantine_files(data_dir: Path) -> str:
    """Move the data files to a new directory and return its path. Delete the oldest such directories."""
    target = _new_quarantine_directory(data_dir)
    for name in DATA_FILES:
        with contextlib.suppress(FileNotFoundError):
            (data_dir / name).rename(target / name)
    _remove_old_quarantine_directories(data_dir)
    return str(target)


def _new_quarantine_directory(data_dir: Path) -> Path:
    target = data_dir / QUARANTINE_DIRECTORY / time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    target.mkdir(parents=True)
    return target


def _remove_old_quarantine_directories(data_dir: Path) -> None:
    for old in sorted((data_dir / QUARANTINE_DIRECTORY).iterdir())[:-QUARANTINE_SETS_TO_KEEP]:
        shutil.rmtree(old)


def _require_replica_role(name: str, primary: str, data_dir: Path, config: NodeConfig) -> None:
    """Verify that the instance will start as a replica. An empty instance that starts as primary loses all data."""
    run_command([HELPER, "role", name], SYSTEMD_SECONDS)
    expected = f"replicaof {primary} {config.terms[INSTANCES[name]]}"
    if not is_replica((data_dir / "redis.conf").read_text(encoding="utf-8").splitlines(), expected):
        raise AgentError(f"{data_dir / 'redis.conf'} lacks '{expected}', so this may be a primary; no files were moved")


def is_replica(lines: Iterable[str], expected: str) -> bool:
    """Return whether the last role directive in a configuration is the expected one."""
    roles = [line.lower().split() for line in lines if line.lower().startswith(("replicaof ", "slaveof "))]
    return bool(roles) and ["replicaof", *roles[-1][1:]] == expected.split()


def _require_disk_space(data_dir: Path, size: int) -> None:
    """Verify that the disk can hold a new copy in addition to the quarantined files."""
    status = os.statvfs(data_dir)
    free = status.f_bavail * status.f_frsize
    if free < size + SPARE_BYTES:
        raise AgentError(
            f"{data_dir} has {free // 2**20} MiB free; the repair needs {(size + SPARE_BYTES) // 2**20} MiB"
        )


def _require_primary(name: str, primary: str, config: NodeConfig) -> RedisInstance:
    """Return the primary's facts. Raise AgentError unless it is a responding primary that has loaded its data."""
    instance = _query_instance(name, primary, config)
    if instance is None or not instance.is_working_primary:
        raise AgentError(f"{primary} is not a working primary of {name}; no files were moved")
    return instance


def _wait_for_resync(name: str, primary: str, config: NodeConfig) -> float:
    started = time.monotonic()
    while (seconds := time.monotonic() - started) < COPY_SECONDS:
        local = _query_instance(name, config.address, config)
        if local and local.primary_address == primary and local.primary_link_up and not local.primary_sync_in_progress:
            return seconds
        time.sleep(POLL_SECONDS)
    raise AgentError(f"{name} did not resync from {primary} within {COPY_SECONDS:.0f} s")


def _query_instance(name: str, address: str, config: NodeConfig) -> RedisInstance | None:
    try:
        return query_instance(config, address, config.terms[INSTANCES[name]], Deadline(CALL_SECONDS))
    except (NoAnswer, RedisReplyError):
        return None
