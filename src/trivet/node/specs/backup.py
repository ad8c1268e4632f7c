# SPDX-License-Identifier: GPL-3.0-or-later
"""The contract of backups."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.contract import Contract, Name, Place, Switch

ENABLED = Switch(
    name="backup_enabled",
    default=False,
    what="whether the environment is backed up",
    setting=True,
    changeable=True,
)
SETTINGS_FILE = Place(
    name="backup_settings_file", default=Path("/etc/trivet/backup.json"), what="where backups go, and when"
)
DIRECTORY = Place(
    name="backup_directory",
    default=Path("/var/lib/trivet/backup"),
    what="what is known of the store, and databases that are made of a backup again",
)
FLAGS_DIRECTORY = Place(
    name="backup_flags_directory",
    default=Path("/var/lib/trivet/backup-flags"),
    what="a flag while the database of the node is out of flow control for a backup",
)
BINARY_LOG = Name(
    name="backup_binary_log", default="binlog", what="base name of MariaDB's binary logs, in its data directory"
)
FOLDER = "backup"
"""Below the application's store on the shared volume: what all nodes know of the backups."""

NO_BACKUPS = "Production has no backups"
NO_BACKUPS_REMEDY = f"name a store and set {ENABLED.name}: docs/how-to/backups.md"

CONTRACT = Contract(
    service="backup",
    places=(SETTINGS_FILE, DIRECTORY, FLAGS_DIRECTORY),
    names=(BINARY_LOG,),
    enabled=ENABLED,
    secrets=("backup_password",),
)
