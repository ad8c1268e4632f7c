---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Back up the database and shared files, with point-in-time recovery
    description:
      - Does nothing unless C(backup_enabled) is true. Backups run on one node at a time, never on the database writer.
      - The restic repository is encrypted with C(trivet_secrets.backup_password). Keep a copy of the vault and its password elsewhere.
    options: &options
      backup_enabled:
        description: Enable backups. Set it for all nodes.
        type: bool
        default: false
      backup_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [openssh-client, restic]
      backup_repository:
        description: restic repository, such as C(s3:https://s3.example/bucket). Empty uses the machine in group C(trivet_backup).
        type: str
        default: ""
      backup_variables:
        description: Environment variables for restic, such as S3 keys. Keep secrets in the vault.
        type: dict
        default: {}
      backup_options:
        description: Values for restic's C(--option). Only with O(backup_repository).
        type: list
        elements: str
        default: []
      backup_append_only:
        description: The repository is append-only, so its owner must prune it.
        type: bool
        default: false
      backup_hours:
        description: Interval between backups in hours.
        type: float
        default: 6
      backup_proof_hours:
        description: Age in hours at which C(trivet status) reports the newest verified backup as too old.
        type: float
        default: 24
      backup_point_in_time_days:
        description: Retention for point-in-time recovery in days.
        type: float
        default: 7
      backup_database_mib:
        description: Database read limit in MiB/s; 0 is unlimited.
        type: int
        default: 0
      backup_excluded:
        description: restic patterns of shared files to exclude. C(var/locks) is always excluded.
        type: list
        elements: str
        default: ["**/var/cache", "**/var/page_cache", "**/var/view_preprocessed", "**/var/tmp", "**/var/session"]
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
