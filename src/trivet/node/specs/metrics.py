# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of metrics: a recorder on every machine sends samples to a store on every service node."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import (
    Listen,
    Machines,
    Name,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    optional_service,
)

ENABLED = optional_service("metrics_enabled", "whether the nodes record metrics, transactions, profiles and errors")
PORT = Port(
    name="metrics_port",
    default=8428,
    what="VictoriaMetrics, with a password",
    listens=(Listen.NODE,),
    peers=(Peer.NODE, Peer.CLIENT, Peer.MONITOR),
)
USER = Name(name="metrics_user", default="trivet", what="user name for the metrics stores")
SETTINGS_FILE = Place(
    name="metrics_settings_file",
    default=Path("/etc/trivet/metrics.json"),
    what="0600, written by role `metrics`: the stores' password, and the alert thresholds",
)
STORE_DIRECTORY = Place(
    name="metrics_store_directory", default=Path("/var/lib/trivet-metrics-store"), what="the samples of all machines"
)
DETAILS_FILE = Place(
    name="metrics_details_file",
    default=Path("/var/lib/trivet-metrics/details.sqlite"),
    what="this machine's slow requests, profiles, slow queries and errors",
)
STATE_FILE = Place(
    name="metrics_state_file",
    default=Path("/run/trivet-metrics/state.json"),
    what="result of the recorder's last cycle",
)
SOCKET = Place(
    name="metrics_socket",
    default=Path("/run/trivet-metrics/php.sock"),
    what="receives one datagram from PHP per request",
)
WANTED_DIRECTORY = Place(
    name="metrics_wanted_directory",
    default=Path("/run/trivet-metrics/wanted"),
    what="one file per path or request that PHP should profile",
)
SLOW_LOG = Place(
    name="metrics_slow_log",
    default=Path("/var/log/trivet-database/slow.log"),
    what="MariaDB's slow query log, including literal values; the recorder truncates it",
)
RECORDER_UNIT, STORE_UNIT = "trivet-metrics", "trivet-metrics-store"
INTERVAL_SECONDS = 15

SPEC = ServiceSpec(
    service="metrics",
    units=(Unit(name=RECORDER_UNIT, machines=Machines.ALL), Unit(name=STORE_UNIT)),
    ports=(PORT,),
    names=(USER,),
    places=(SETTINGS_FILE, STORE_DIRECTORY, DETAILS_FILE, STATE_FILE, SOCKET, WANTED_DIRECTORY, SLOW_LOG),
    enabled=ENABLED,
    secrets=("metrics_password",),
)
