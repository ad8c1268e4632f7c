# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect and repair a stopped, hung or out-of-sync MariaDB, and the loss of the primary component."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from trivet.node.common.command import ProgramFailed, run_command, run_transient
from trivet.node.common.errors import AgentError
from trivet.node.common.repair import Repair, UpServers
from trivet.node.common.symptom import (
    DOWN_CHECKS,
    KILL,
    OUTAGE_CHECKS,
    TRANSIENT_CHECKS,
    RepairAction,
    Symptom,
    View,
    hung,
    stopped,
)
from trivet.node.health.config import MARIADB_DIRECTORY, NodeConfig
from trivet.node.health.facts import NodeFacts
from trivet.node.health.flaps import flapping
from trivet.node.services.database.clients import describe_client
from trivet.node.services.database.collect import UNIT
from trivet.node.services.database.command import START_SECONDS
from trivet.node.services.database.election import Election, Outcome, elect, may_recover_unaided
from trivet.node.services.database.facts import DatabaseFacts
from trivet.node.services.database.server import CLIENT
from trivet.node.services.database.stop import STOP_SECONDS
from trivet.node.services.proxy.facts import WRITER_BACKEND, ProxiesFacts

PC_RECOVERY_CHECKS = 12
"""Health checks to wait for ``pc.recovery`` before members are stopped to recover their positions."""
RESYNC_COMMAND = (
    f"systemctl stop mariadb && mv {MARIADB_DIRECTORY} {MARIADB_DIRECTORY}.damaged && "
    f"install -d -o mysql -g mysql {MARIADB_DIRECTORY} && systemctl start mariadb"
)
"""With an empty data directory, MariaDB 10.11 requests a full state transfer. Only an operator runs this: the disk may
not hold both copies, and the agent cannot know whether the old data is needed."""
SETTLE = "settle"
"""Stop a MariaDB that has no primary component and recover its position."""
BOOTSTRAP = "bootstrap"
"""Bootstrap the primary component on this node."""
KILL_IF_HUNG = "kill-if-hung"
"""Kill and restart MariaDB, unless it responds within ``CONFIRM_SECONDS``."""
CONFIRM_SECONDS = 30.0


def serves_database(facts: NodeFacts) -> bool:
    database = facts.of(DatabaseFacts)
    return database.error is None and database.cluster_status == "Primary" and database.ready


def symptoms(view: View) -> Iterator[Symptom]:
    database = view.own.of(DatabaseFacts)
    if database.transfer is not None:
        return
    if _is_outage(view):
        yield from _outage_symptoms(view)
        return
    yield from _huge_transactions(view)
    yield from stopped(view, "database", ("mariadb",))
    for symptom in hung(view, "database", ("mariadb",), database.error, serves_database):
        # An overloaded server times out too. Killing the only one would turn a slow shop into an outage.
        yield symptom if len(view.config.members) > 1 else replace(symptom, remedy=RepairAction(KILL_IF_HUNG))
    if view.state("mariadb") == "active" and database.error is None and database.wsrep and _is_out_of_sync(database):
        yield Symptom(
            service="database",
            subject="mariadb",
            problem="out of step",
            reason=f"has state {database.state or 'unknown'} and cluster status {database.cluster_status or 'unknown'}",
            looks=TRANSIENT_CHECKS,
            # Kill instead of restart: MariaDB 10.11 does not exit after a state transfer has failed halfway.
            remedy=RepairAction(KILL, ("mariadb",)) if view.served_elsewhere(serves_database) else None,
            alone=True,
        )


def _huge_transactions(view: View) -> Iterator[Symptom]:
    """Yield one symptom for each transaction that is large enough to stall all writes when it commits."""
    names = {member.address: member.name for member in view.config.members}
    for client in view.own.of(DatabaseFacts).huge:
        yield Symptom(
            service="database",
            subject=f"connection {client.number}",
            problem="huge transaction",
            reason=describe_client(client, names),
            looks=1,
            # No automatic repair: killing it loses its work, and the rollback is slow too.
            next_command=f"ssh {view.config.address} mariadb-admin kill {client.number}",
        )


def _is_outage(view: View) -> bool:
    """Return whether a multi-node cluster has no primary component, according to the reports and the local HAProxy.

    HAProxy checks the databases directly, so dead agents are not mistaken for a cluster outage.
    """
    others = {member.name for member in view.config.members} - {view.config.name}
    proxies = view.own.of(ProxiesFacts)
    writers = proxies.backend(WRITER_BACKEND) if proxies.error is None else ()
    ready = any(server.server in others and server.status.startswith(("UP", "DRAIN")) for server in writers)
    return len(view.config.members) > 1 and not ready and not any(report.primary for report in view.reports.values())


def _is_out_of_sync(database: DatabaseFacts) -> bool:
    """Return whether the member is disconnected or in a state that is not part of a normal state transfer."""
    if database.cluster_status != "Primary" or not database.connected:
        return True
    # Joining, Joiner, Joined, Donor/Desynced and Waiting are transient.
    return database.state in ("", "Initialized", "Inconsistent", "Disconnected")


def _outage_symptoms(view: View) -> Iterator[Symptom]:
    """Handle a cluster without a primary component: hold an election, unless ``pc.recovery`` succeeds."""
    if any(_is_disabled(facts) for facts in view.heard.values()):
        return  # The members are being stopped or started on purpose.
    members = view.config.members
    election = elect(members, view.reports)
    is_refused = election.outcome is Outcome.REFUSED
    may_recover = not is_refused and _may_recover(view)
    checks = PC_RECOVERY_CHECKS if may_recover else OUTAGE_CHECKS if is_refused else DOWN_CHECKS
    outage = Symptom(
        service="database",
        subject="galera",
        problem="no primary component",
        reason=f"no member is in a primary component; {election.reason}",
        looks=checks,
        cluster_wide=True,
        each_its_part=True,
        next_command=election.next_command,
    )
    recovering = {name for name, report in view.reports.items() if report.recovering}
    if not is_refused and (view.config.name in recovering or (recovering and may_recover)):
        # With fewer checks here, those for pc.recovery count from the end of the last crash recovery.
        yield replace(outage, looks=TRANSIENT_CHECKS if may_recover else checks, waits=True)
    else:
        yield _with_local_action(view, election, outage)


def _may_recover(view: View) -> bool:
    """Return whether a primary component may still appear without an election."""
    if any("mariadb" in flapping(facts.host) for facts in view.heard.values()):
        return False
    is_forming = any(report.initializing for report in view.reports.values())
    return is_forming or may_recover_unaided(view.config.members, view.reports)


def _is_disabled(facts: NodeFacts) -> bool:
    return facts.drained("database") is not None or "mariadb" in facts.host.disabled_units


def _with_local_action(view: View, election: Election, outage: Symptom) -> Symptom:
    own_report = view.reports.get(view.config.name)
    if own_report is None or election.outcome is Outcome.REFUSED:
        return replace(outage, reason=f"{outage.reason}\n{election.evidence}")
    if election.acts(view.config.name) and election.position:
        # All members are stopped and their positions are final, so there is no reason to wait.
        bootstrap = RepairAction(BOOTSTRAP, (election.position,))
        return replace(outage, remedy=bootstrap, alone=True, looks=min(outage.looks, DOWN_CHECKS))
    transfer = any(report.transfer for report in view.reports.values())
    hung = own_report.unit == "active" and not own_report.answers
    unsettled = not own_report.down or (own_report.position is None and own_report.unreadable is None)
    if election.outcome is Outcome.UNSETTLED and unsettled and not hung and not transfer:
        return replace(outage, remedy=RepairAction(SETTLE))
    return replace(outage, waits=not hung)


def _settle(_arguments: Sequence[str], _config: NodeConfig, _data: Mapping[str, Any]) -> str:
    run_transient("database", "settle", seconds=STOP_SECONDS)
    return "stopped MariaDB and recovered its position"


def _bootstrap(arguments: Sequence[str], _config: NodeConfig, _data: Mapping[str, Any]) -> str:
    run_transient("database", "bootstrap", "--position", arguments[0], seconds=START_SECONDS)
    return f"formed the primary component from {arguments[0]}"


def _kill_if_hung(_arguments: Sequence[str], _config: NodeConfig, _data: Mapping[str, Any]) -> str:
    with suppress(AgentError):
        # An error, such as too many connections, is a response too.
        with suppress(ProgramFailed):
            run_command([*CLIENT, "--execute=SELECT 1"], CONFIRM_SECONDS)
        return "did not restart MariaDB: it is slow, but responds"
    with suppress(ProgramFailed):
        run_command(["systemctl", "kill", "--signal=SIGKILL", UNIT], CONFIRM_SECONDS)
    run_command(["systemctl", "restart", "--no-block", UNIT], CONFIRM_SECONDS)
    return f"killed and restarted MariaDB, which did not respond within {CONFIRM_SECONDS:.0f} s"


def _down_backends(config: NodeConfig, up: UpServers) -> tuple[str, ...]:
    return up.misses(config.name, WRITER_BACKEND)


def _is_waiting_for_peers(view: View, unit: str) -> bool:
    return unit == "mariadb" and _is_outage(view)


def _crash_loop_advice(view: View, unit: str) -> str:
    """Suggest a manual resync if other members are serving. The agent never discards data itself."""
    if unit != "mariadb" or not any(serves_database(facts) for facts in view.peers.values()):
        return ""
    command = f"ssh {view.config.address} '{RESYNC_COMMAND}'"
    return f"; if its data is corrupt, resync it from the other members: {command}"


REPAIR = Repair(
    symptoms=symptoms,
    acts={SETTLE: _settle, BOOTSTRAP: _bootstrap, KILL_IF_HUNG: _kill_if_hung},
    unserved=_down_backends,
    waits_for_others=_is_waiting_for_peers,
    advice_after_falls=_crash_loop_advice,
)
