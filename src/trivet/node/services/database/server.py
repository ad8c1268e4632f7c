# SPDX-License-Identifier: GPL-3.0-or-later
"""Run SQL on the local MariaDB as root, over its Unix socket."""

from __future__ import annotations

import re

from trivet.node.health.config import MARIADB_SOCKET
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, run

CLIENT = (
    "mariadb",
    # Skip the node's option files: their [client] section may point at the proxy.
    "--defaults-file=/dev/null",
    "--user=root",
    f"--socket={MARIADB_SOCKET}",
    # MariaDB 11 uses TLS even on its socket, which triples the client's run time.
    "--skip-ssl",
    *("--batch", "--raw", "--skip-column-names"),
)
_NO_SERVER = re.compile(r"ERROR 2002 \(HY000\).*\((2|111)\)")
"""The client's error when the socket does not exist (2) or refuses the connection (111)."""


def run_sql(statements: str, deadline: Deadline, *, ignore_errors: bool = False) -> str:
    """Run statements and return the rows, one per line, as unescaped tab-separated values.

    Args:
        ignore_errors: continue after a failed statement, and do not raise for it.

    Raises:
        NotRunning: nothing listens on the socket.
        NoAnswer: the query timed out or a statement failed.
    """
    force = ["--force"] if ignore_errors else []
    connect_seconds = max(2, int(deadline.call()) - 1)
    output = run([*CLIENT, f"--connect-timeout={connect_seconds}", *force, f"--execute={statements}"], deadline)
    statement_failed = " at line " in output.complaint
    if output.code != 0 and not (ignore_errors and statement_failed):
        error_type = NotRunning if _NO_SERVER.search(output.complaint) else NoAnswer
        raise error_type(f"mariadb: {output.complaint}")
    return output.stdout
