# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of backups."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import Name, Place, ServiceSpec, optional_service

ENABLED = optional_service("backup_enabled", "whether the environment is backed up")
SETTINGS_FILE = Place(
    name="backup_settings_file", default=Path("/etc/trivet/backup.json"), what="backup repository and schedule"
)
DIRECTORY = Place(
    name="backup_directory",
    default=Path("/var/lib/trivet/backup"),
    what="cached repository state, and databases restored from a backup",
)
FLAGS_DIRECTORY = Place(
    name="backup_flags_directory",
    default=Path("/var/lib/trivet/backup-flags"),
    what="holds a flag while this node's database is exempt from flow control for a backup",
)
BINARY_LOG = Name(
    name="backup_binary_log", default="binlog", what="base name of MariaDB's binary logs, in its data directory"
)
SHARED_STATE_DIRECTORY = "backup"
"""Directory for backup state that all nodes share, under the application's store on the shared volume."""

NO_BACKUPS = "Production has no backups"
NO_BACKUPS_HINT = f"configure a repository and set {ENABLED.name}: docs/how-to/backups.md"

SPEC = ServiceSpec(
    service="backup",
    places=(SETTINGS_FILE, DIRECTORY, FLAGS_DIRECTORY),
    names=(BINARY_LOG,),
    enabled=ENABLED,
    secrets=("backup_password",),
)
