# SPDX-License-Identifier: GPL-3.0-or-later
"""The contract of Solr: one active server, whose cores are on the shared volume."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.contract import Backend, Contract, Listen, Name, Peer, Place, Port, Switch, Unit

ENABLED = Switch(
    name="solr_enabled", default=False, what="whether the environment has Solr", setting=True, changeable=True
)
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
    what="open while the Solr of this node takes new requests; HAProxy checks it",
    listens=(Listen.NODE,),
    peers=(Peer.NODE, Peer.CLIENT),
)
LOCAL_PORT = Port(name="solr_local_port", default=8983, what="HAProxy → Solr", listens=(Listen.LOCAL,))
PROGRAMS = Place(
    name="solr_programs_directory", default=Path("/opt/trivet-solr"), what="a folder for each version of Solr"
)
STATE_FILE = Place(
    name="solr_state_file",
    default=Path("/run/trivet-solr/state.json"),
    what="whether this node's Solr is the active one, and what failed",
)
ARCHIVES = Place(
    name="solr_archives_directory",
    default=Path("/var/cache/trivet/solr"),
    what="`solr-<version>.tgz`; on the grid machine for branch environments",
)
LIVE = ".solr/live"
"""Folder of the shared volume that the active node works in. No backup reads it."""
COPY = ".solr/index"
"""Folder of the shared volume with all cores at a commit, while a backup or a restore needs it."""
UNIT = "trivet-solr"
USER, UID = "trivet-solr", 8983
ACCOUNT = Name(name="solr_uid", default=str(UID), what="number of the account that owns the cores, on all nodes alike")
ENVIRONMENT = {
    "SOLR_MODULES": "analysis-extras",
    # A lock of Lucene outlives a lost node, and the turns keep a second server out already.
    "SOLR_OPTS": "-Dsolr.lock.type=none",
    # Else every account could end it, by a key that everybody knows.
    "STOP_PORT": "-1",
    "SOLR_ULIMIT_CHECKS": "false",
    # Else each request is a line of the journal, with what customers search for.
    "SOLR_LOG_LEVEL": "WARN",
    "SOLR_REQUESTLOG_ENABLED": "false",
    # Its default, large pages, is of no use to a small heap.
    "GC_TUNE": "-XX:+UseG1GC -XX:+PerfDisableSharedMem",
}
"""For ``bin/solr``, on nodes and in branch environments."""
BACKEND = Backend(
    name="solr",
    servers=PORT,
    # No weight takes it out: a drained node ends its turn by itself.
    asks="solr_active",
    chooses="the active one",
    local=LOCAL_PORT,
    hold=Port(name="solr_hold_port", default=9707, what="agent: holds requests to Solr", listens=(Listen.LOCAL,)),
    hold_limit_seconds=120.0,
)

CONTRACT = Contract(
    service="solr",
    units=(Unit(name=UNIT),),
    ports=(PORT, READY_PORT),
    places=(PROGRAMS, ARCHIVES, STATE_FILE),
    names=(VERSION, ACCOUNT),
    backends=(BACKEND,),
    drainable=True,
    enabled=ENABLED,
)
