# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for Redis and Sentinel."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.faults.kinds import DATA, Daemon, Faults, script
from trivet.chaos.scenario import Act, FaultInjector, Goal, Scenario, Targets, Where
from trivet.node.specs.host import NODE_FILE
from trivet.node.specs.redis import DATA_DIRECTORY, ENGINE, INSTANCES

# The script has time to corrupt the files, because systemd waits a few seconds before a restart.
SESSION_LOG = DATA_DIRECTORY.default / "session/appendonlydir"
CORRUPT_SESSION = f"""\
systemctl kill --signal=KILL redis-session
for file in {SESSION_LOG}/*.incr.aof; do
    for line in 1 2 3 4 5 6 7 8; do echo "noise that is no command"; done >"$file"
done
"""
REPAIR_SESSION = f"""\
systemctl stop redis-session
rm -rf {SESSION_LOG}
systemctl start redis-session
"""


def corruption_scenarios() -> Iterator[Scenario]:
    for instance, where in (("cache", Where.CACHE_REPLICA), ("session", Where.SESSION_REPLICA)):
        yield Scenario(
            f"redis-{instance}-two-primaries",
            DATA,
            f"promote {where} without Sentinel and write to it",
            where,
            _second_primary(instance),
            mend=script(f"systemctl restart redis-{instance}"),
        )
    yield Scenario(
        "redis-session-damaged",
        DATA,
        f"kill {Where.SESSION_REPLICA} and corrupt its append-only file",
        Where.SESSION_REPLICA,
        script(CORRUPT_SESSION),
        # Forces a full resync from the primary.
        mend=script(REPAIR_SESSION),
    )


def _second_primary(instance: str) -> Act:
    password = f"""python3 -c 'import json; print(json.load(open("{NODE_FILE.default}"))["redis_password"])'"""

    def act(injector: FaultInjector, targets: Targets) -> None:
        port = injector.terms[INSTANCES[instance]]
        cli = f"{injector.terms[ENGINE]}-cli -p {port}"
        writes = (
            f"export REDISCLI_AUTH=$({password})\n"
            f"{cli} REPLICAOF NO ONE\n"
            f"for number in 1 2 3 4 5; do {cli} SET trivet:chaos:$number x EX 600; done"
        )
        injector.on(targets.victim, writes)

    return act


FAULTS = Faults(
    daemons=(
        Daemon("redis-cache", "Redis cache", "redis-cache.service", Where.CACHE_PRIMARY, Goal(gap=3)),
        Daemon("redis-session", "Redis session", "redis-session.service", Where.SESSION_PRIMARY, Goal(gap=3)),
        Daemon("sentinel", "Redis Sentinel", "redis-sentinel.service"),
    ),
    damages=corruption_scenarios,
)
