# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the server states and the sticky database writer from this node's HAProxy."""

from __future__ import annotations

import calendar
import csv
import io
import re
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from trivet.node.health.collector import Collect
from trivet.node.health.config import HAPROXY_SOCKET, NodeConfig
from trivet.node.health.external import Deadline, unix_request
from trivet.node.services.proxy.facts import WRITER_BACKEND, Certificate, ProxiesFacts, ProxyServer
from trivet.node.specs.gateway import BALANCER_CHECKS_BACKEND, CERTIFICATE_FILE, HAPROXY_FILE

OUTDATED_TOLERANCE_SECONDS = 2.0


def collect(_config: NodeConfig, deadline: Deadline) -> ProxiesFacts:
    info = parse_info(unix_request(HAPROXY_SOCKET, "show info\n", deadline))
    stat = unix_request(HAPROXY_SOCKET, "show stat -1 4 -1\n", deadline)
    servers = parse_stat(stat)
    table = unix_request(HAPROXY_SOCKET, f"show table {WRITER_BACKEND}\n", deadline)
    certificate = unix_request(HAPROXY_SOCKET, f"show ssl cert {CERTIFICATE_FILE.default}\n", deadline)
    return ProxiesFacts(
        servers=servers,
        sticky_writer=parse_writer(table, servers),
        version=info.get("Version", ""),
        uptime_seconds=(uptime := int(info.get("Uptime_sec", 0))),
        older_seconds=seconds_outdated(HAPROXY_FILE.default, time.time() - uptime),
        certificate=parse_certificate(certificate),
        checked_seconds=parse_checked(stat),
    )


def seconds_outdated(path: Path, started: float) -> float:
    """Return how many seconds after a process started its file was modified, or 0 if it was not.

    Args:
        started: Epoch seconds, computed from an uptime in whole seconds.
    """
    try:
        seconds = path.stat().st_mtime - started
    except OSError:
        return 0.0
    return round(seconds, 1) if seconds > OUTDATED_TOLERANCE_SECONDS else 0.0


def parse_info(response: str) -> dict[str, str]:
    """Parse ``show info``: one ``name: value`` per line."""
    pairs = (line.split(":", 1) for line in response.splitlines() if ":" in line)
    return {name.strip(): value.strip() for name, value in pairs}


def parse_certificate(response: str) -> Certificate | None:
    """Parse ``show ssl cert FILE``, which has OpenSSL's date format. Return None if there is no certificate."""
    fields = parse_info(response)
    if "notAfter" not in fields:
        return None
    ends = calendar.timegm(time.strptime(fields["notAfter"], "%b %d %H:%M:%S %Y GMT"))
    return Certificate(ends=float(ends), self_signed=fields.get("Issuer") == fields.get("Subject"))


def stat_rows(response: str) -> Iterator[dict[str, str]]:
    """Parse ``show stat``: CSV whose header starts with ``# ``."""
    return csv.DictReader(io.StringIO(response.removeprefix("# ").strip()))


def parse_stat(response: str) -> tuple[ProxyServer, ...]:
    return tuple(
        ProxyServer(
            backend=row["pxname"],
            server=row["svname"],
            server_id=int(row["sid"]),
            status=effective_status(row["status"], row["weight"]),
            backup=row["bck"] == "1",
            sessions=int(row["scur"] or 0),
            queue=int(row["qcur"] or 0),
            last_check=row["last_chk"] or row["check_status"],
        )
        for row in stat_rows(response)
    )


def parse_checked(response: str) -> int | None:
    """Return the seconds since a balancer's last check, from ``show stat``. ``lastsess`` is -1 without a session."""
    ages = (int(row["lastsess"]) for row in stat_rows(response) if row["pxname"] == BALANCER_CHECKS_BACKEND.default)
    return min((age for age in ages if age >= 0), default=None)


def effective_status(status: str, weight: str) -> str:
    """Return HAProxy's status, or ``DRAIN`` for a server that its agent drained (``UP`` with weight 0)."""
    return "DRAIN" if status.startswith("UP") and weight == "0" else status


def parse_writer(response: str, servers: tuple[ProxyServer, ...]) -> str | None:
    return sticky_server(response, {item.server_id: item.server for item in servers if item.backend == WRITER_BACKEND})


def sticky_server(response: str, names: Mapping[int, str]) -> str | None:
    """Return the name of the server in the output of ``show table``, or None if the table is empty.

    The key (the server's name) takes precedence over the id, which is local to one HAProxy.

    Args:
        names: The backend's server names, by id.
    """
    for line in response.splitlines():
        # The key is "-" if the entry was set by id through the runtime API.
        if (key := re.search(r"\bserver_key=(\S+)", line)) and key[1] != "-":
            return key[1]
        if number := re.search(r"\bserver_id=(\d+)", line):
            return names.get(int(number[1]))
    return None


COLLECT = Collect(facts=ProxiesFacts, full=collect, is_cheap=True)
