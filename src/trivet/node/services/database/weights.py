# SPDX-License-Identifier: GPL-3.0-or-later
"""Change Galera weights, and restore the primary component if a member is lost meanwhile.

If a member fails while a weight change is being delivered, Galera makes all others non-primary, whatever their weights
(``handle_trans_install`` in its ``pc_proto.cpp``). They stay so after the member has restarted.
"""

from __future__ import annotations

from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.health.external import CALL_SECONDS, NoAnswer, OperationDeadline
from trivet.node.services.database.collect import parse_values
from trivet.node.services.database.server import run_sql

QUERY_SECONDS = 30.0
POLL_SECONDS = 0.2
_STATUS = "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_cluster_size')"


def set_weight(weight: int) -> None:
    _set_provider_option("pc.weight", weight)


def keep_primary(seconds: float) -> bool:
    """Watch this member, and bootstrap its component if that becomes non-primary with two members or more.

    The third member cannot have a quorum then, as long as it does not outweigh this one. That is no longer certain
    once this member has been alone, so the watch then ends with an error.

    Returns:
        Whether it bootstrapped.
    """
    if not _component()[0]:
        raise AgentError("MariaDB is not in a primary component")
    bootstrapped = False
    for _ in attempts(seconds, POLL_SECONDS):
        primary, size = _component()
        if primary and bootstrapped:
            return True
        if not primary:
            if size < 2:
                raise AgentError("MariaDB has lost both other members, which may have a quorum")
            # Galera ignores this while the membership is changing.
            _set_provider_option("pc.bootstrap", 1)
            bootstrapped = True
    if bootstrapped:
        raise AgentError("MariaDB is still not in a primary component after pc.bootstrap")
    return False


def _component() -> tuple[bool, int]:
    # During a longer wait, the watch could miss that this member was alone.
    values = parse_values(_query(_STATUS, CALL_SECONDS))
    return values["wsrep_cluster_status"] == "Primary", int(values["wsrep_cluster_size"])


def _set_provider_option(name: str, value: int) -> None:
    """MariaDB 11 has a variable for each provider option, and then refuses ``wsrep_provider_options``."""
    variable = f"wsrep_provider_{name.replace('.', '_')}"
    if _query(f"SHOW GLOBAL VARIABLES LIKE '{variable}'").strip():
        _query(f"SET GLOBAL {variable} = {value}")
    else:
        _query(f"SET GLOBAL wsrep_provider_options = '{name}={value}'")


def _query(statement: str, seconds: float = QUERY_SECONDS) -> str:
    try:
        return run_sql(statement, OperationDeadline(seconds))
    except NoAnswer as error:
        raise AgentError(str(error)) from error
