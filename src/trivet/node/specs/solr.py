# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of Solr: one active server, whose cores are on the shared volume."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import (
    Backend,
    Listen,
    Name,
    Peer,
    Place,
    Port,
    ServiceSpec,
    Unit,
    local_port,
    optional_service,
)

ENABLED = optional_service("solr_enabled", "whether the environment has Solr")
VERSION = Name(
    name="solr_version",
    default="9.10.1",
    what="version of Solr",
    setting=True,
    changeable=True,
    pattern=r"9\.\d+\.\d+",
    takes="a version of Solr 9, such as 9.10.1",
)
PORT = Port(
    name="solr_port",
    default=8983,
    what="Solr, on the active node",
    listens=(Listen.NODE,),
    peers=(Peer.NODE, Peer.CLIENT),
)
READY_PORT = Port(
    name="solr_ready_port",
    default=9706,
    what="open while this node's Solr accepts new requests; checked by HAProxy",
    listens=(Listen.NODE,),
    peers=(Peer.NODE, Peer.CLIENT),
)
LOCAL_PORT = local_port("solr_local_port", 8983, "HAProxy → Solr")
PROGRAMS = Place(
    name="solr_programs_directory", default=Path("/opt/trivet-solr"), what="one directory per Solr version"
)
STATE_FILE = Place(
    name="solr_state_file",
    default=Path("/run/trivet-solr/state.json"),
    what="whether this node's Solr is active, and the last error",
)
ARCHIVES = Place(
    name="solr_archives_directory",
    default=Path("/var/cache/trivet/solr"),
    what="`solr-<version>.tgz`; on the grid machine for branch environments",
)
LIVE = ".solr/live"
"""The active node's working directory on the shared volume. It is not backed up."""
COPY = ".solr/index"
"""Directory on the shared volume with a consistent copy of all cores, during a backup or restore."""
UNIT = "trivet-solr"
USER, UID = "trivet-solr", 8983
ACCOUNT = Name(name="solr_uid", default=str(UID), what="uid of the owner of the cores, equal on all nodes")
ENVIRONMENT = {
    "SOLR_MODULES": "analysis-extras",
    # A Lucene lock would outlive a lost node, and the leader lock already excludes a second server.
    "SOLR_OPTS": "-Dsolr.lock.type=none",
    # Otherwise any local account could stop Solr with the well-known default key.
    "STOP_PORT": "-1",
    "SOLR_ULIMIT_CHECKS": "false",
    # Otherwise every request is logged, including customers' search terms.
    "SOLR_LOG_LEVEL": "WARN",
    "SOLR_REQUESTLOG_ENABLED": "false",
    # The default enables large pages, which do not help a small heap.
    "GC_TUNE": "-XX:+UseG1GC -XX:+PerfDisableSharedMem",
}
"""For ``bin/solr``, on nodes and in branch environments."""
BACKEND = Backend(
    name="solr",
    servers=PORT,
    # No drain flag matches this request: a drained node gives up the leader lock by itself.
    asks="solr_active",
    chooses="the active server",
    local=LOCAL_PORT,
    hold=local_port("solr_hold_port", 9707, "agent: holds requests to Solr"),
    hold_limit_seconds=120.0,
)

SPEC = ServiceSpec(
    service="solr",
    units=(Unit(name=UNIT),),
    ports=(PORT, READY_PORT),
    places=(PROGRAMS, ARCHIVES, STATE_FILE),
    names=(VERSION, ACCOUNT),
    backends=(BACKEND,),
    drainable=True,
    enabled=ENABLED,
)
