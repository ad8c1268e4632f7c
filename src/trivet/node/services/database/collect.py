# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the Galera status of the local MariaDB."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping, Sequence
from pathlib import Path

from trivet.node.health.collector import Collect
from trivet.node.health.config import MARIADB_DIRECTORY, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, unit_state
from trivet.node.services.database.clients import CLIENTS_QUERY, is_proxied, parse_clients
from trivet.node.services.database.facts import HUGE_ROWS, LONG_RUNNING_SECONDS, UNLIMITED_BYTES, Client, DatabaseFacts
from trivet.node.services.database.server import run_sql

UNIT = "mariadb.service"
_STATUS = (
    "wsrep_cluster_status",
    "wsrep_local_state_comment",
    "wsrep_ready",
    "wsrep_connected",
    "wsrep_cluster_size",
    "wsrep_cluster_state_uuid",
    "wsrep_flow_control_active",
    "wsrep_local_recv_queue",
    "wsrep_last_committed",
    "threads_running",
    "threads_connected",
)
_VARIABLES = ("wsrep_on", "auto_increment_increment", "auto_increment_offset", "version", "wsrep_max_ws_size")
_QUERY = (
    f"SHOW GLOBAL STATUS WHERE Variable_name IN ({', '.join(map(repr, _STATUS))});"
    f" SHOW GLOBAL VARIABLES WHERE Variable_name IN ({', '.join(map(repr, _VARIABLES))});"
)


def collect(_config: NodeConfig, deadline: Deadline) -> DatabaseFacts:
    unit = unit_state(UNIT, deadline)
    transfer = running_state_transfer()
    saved = read_grastate(MARIADB_DIRECTORY / "grastate.dat")
    try:
        values = parse_values(run_sql(_QUERY, deadline))
    except NoAnswer as error:
        return build_facts({}, saved, unit, transfer, error=str(error), down=isinstance(error, NotRunning))
    clients: Sequence[Client] = ()
    # A server that has just reported its status is not hung.
    with contextlib.suppress(NoAnswer):
        clients = parse_clients(run_sql(CLIENTS_QUERY, deadline).splitlines())
    return build_facts(values, saved, unit, transfer, clients)


def parse_values(text: str) -> dict[str, str]:
    """Parse tab-separated name and value lines."""
    pairs = (line.partition("\t") for line in text.splitlines() if "\t" in line)
    return {name.lower(): value for name, _, value in pairs}


def build_facts(
    values: Mapping[str, str],
    saved: Mapping[str, str],
    unit: str,
    transfer: str | None,
    clients: Sequence[Client] = (),
    *,
    error: str | None = None,
    down: bool = False,
) -> DatabaseFacts:
    """Build the facts from the server's variables (empty if it did not respond) and ``grastate.dat``."""
    return DatabaseFacts(
        error=error,
        down=down,
        unit=unit,
        wsrep=_is_on(values.get("wsrep_on")),
        cluster_status=values.get("wsrep_cluster_status", ""),
        state=values.get("wsrep_local_state_comment", ""),
        ready=_is_on(values.get("wsrep_ready")),
        connected=_is_on(values.get("wsrep_connected")),
        size=_get_int(values, "wsrep_cluster_size", 0),
        cluster_uuid=values.get("wsrep_cluster_state_uuid", ""),
        flow_control=_is_on(values.get("wsrep_flow_control_active")),
        receive_queue=_get_int(values, "wsrep_local_recv_queue", 0),
        threads_running=_get_int(values, "threads_running", 0),
        threads_connected=_get_int(values, "threads_connected", 0),
        last_committed=_get_int(values, "wsrep_last_committed", -1),
        auto_increment_step=_get_int(values, "auto_increment_increment", 0),
        auto_increment_offset=_get_int(values, "auto_increment_offset", 0),
        version=values.get("version", ""),
        transfer=transfer,
        saved_uuid=saved.get("uuid", ""),
        saved_seqno=_get_int(saved, "seqno", -1),
        safe_to_bootstrap=_get_int(saved, "safe_to_bootstrap", 0) == 1,
        transaction_limit_bytes=_get_int(values, "wsrep_max_ws_size", UNLIMITED_BYTES),
        lasting=tuple(item for item in clients if item.kept_seconds >= LONG_RUNNING_SECONDS and is_proxied(item)),
        huge=tuple(item for item in clients if item.rows >= HUGE_ROWS),
    )


def _is_on(value: str | None) -> bool:
    return (value or "").upper() in ("ON", "TRUE", "1", "YES")


def _get_int(values: Mapping[str, str], name: str, default: int) -> int:
    try:
        return int(values[name])
    except (KeyError, ValueError):
        return default


def read_grastate(path: Path) -> dict[str, str]:
    try:
        text = path.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return {}
    pairs = (line.split(":", 1) for line in text.splitlines() if ":" in line and not line.startswith("#"))
    return {name.strip(): value.strip() for name, value in pairs}


def running_state_transfer(proc_dir: Path = Path("/proc")) -> str | None:
    """Return the name of the state transfer script running on this node, or None.

    The marker file ``sst_in_progress`` is not used, because a killed transfer leaves it behind.
    """
    for entry in proc_dir.iterdir():
        if not entry.name.isdigit():
            continue
        try:
            arguments = (entry / "cmdline").read_bytes().split(b"\0")
        except OSError:
            continue  # The process has exited.
        for argument in arguments[:3]:
            name = argument.rsplit(b"/", 1)[-1]
            if name.startswith(b"wsrep_sst_"):
                return name.decode(errors="replace")
    return None


COLLECT = Collect(facts=DatabaseFacts, full=collect, members_only=True)
