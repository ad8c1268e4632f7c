# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the database: MariaDB with Galera."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.debian import DEFAULT, by_release
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.service_spec import (
    Backend,
    Listen,
    NameBy,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    local_port,
    member_port,
)

SERIES = NameBy(
    name="database_series",
    default=DEFAULT.mariadb,
    what="MariaDB series; set `database_source` for a series that Debian does not ship",
    setting=True,
    pattern=r"\d+\.\d+",
    takes='a series such as "10.11"',
    other=DEBIAN_RELEASE,
    defaults=by_release(lambda release: release.mariadb),
)
PORT = Port(
    name="database_port",
    default=3307,
    what="mariadbd",
    setting=True,
    listens=(Listen.NODE, Listen.LOCAL),
    peers=(Peer.NODE, Peer.CLIENT),
)
REPLICATION_PORT = Port(
    name="galera_replication_port",
    default=4567,
    what="Galera: replication",
    listens=(Listen.NODE,),
    peers=(Peer.NODE,),
    protocols=("tcp", "udp"),
)
IST_PORT = member_port("galera_ist_port", 4568, "Galera: incremental state transfer")
SST_PORT = member_port("galera_sst_port", 4444, "Galera: full state transfer (SST)")
DATA_DIRECTORY = Place(name="database_directory", default=Path("/var/lib/mysql"), what="MariaDB's data")
SOCKET = Place(name="database_socket", default=Path("/run/mysqld/mysqld.sock"), what="MariaDB's socket")
POSITION_FILE = Place(
    name="galera_position_file",
    default=Path("/run/trivet/galera-position.json"),
    what="the last recovered Galera position, with file timestamps that show whether MariaDB has run since",
)
CLIENTS_FILE = Place(
    name="database_clients_file",
    default=Path("/run/trivet/database-clients.json"),
    what="when each connection to MariaDB was first seen",
)
NEW_CLUSTER_FILE = Place(
    name="galera_new_cluster_file",
    default=Path("/run/mariadb-wsrep-new-cluster"),
    what="makes MariaDB bootstrap a new cluster at its next start",
)
OTHER_NEW_CLUSTER_FILE = Place(
    name="galera_other_new_cluster_file",
    default=Path("/run/mysqld/wsrep-new-cluster"),
    what="the bootstrap file of some MariaDB 10.11 versions",
)

CLIENT_DEFAULT_PORT = 3306
"""The port that a MariaDB client uses by default."""
WRITER = Backend(
    name="db_writer",
    servers=PORT,
    asks="database",
    chooses="the server in the stick table (one entry, key 1, shared by the peers section `trivet`), until it goes "
    "down",
    local=local_port("database_writer_port", 3306, "HAProxy → database writer"),
    hold=local_port("database_writer_hold_port", 3305, "agent: hold port of the writer"),
)
READER = Backend(
    name="db_reader",
    servers=PORT,
    asks="database",
    chooses="the next node after the writer that is up and not drained; otherwise any node that is up",
    local=local_port("database_reader_port", 3304, "HAProxy → database reader"),
)

SPEC = ServiceSpec(
    service="database",
    units=(Unit(name="mariadb"),),
    ports=(PORT, REPLICATION_PORT, IST_PORT, SST_PORT),
    places=(DATA_DIRECTORY, SOCKET, POSITION_FILE, CLIENTS_FILE, NEW_CLUSTER_FILE, OTHER_NEW_CLUSTER_FILE),
    names=(SERIES,),
    backends=(WRITER, READER),
    drainable=True,
)
