---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Backups of database and shared files, encrypted, with every minute between them
    description:
      - One node at a time makes them, never the one that has the database writer. Only where C(backup_enabled) is true; elsewhere every verb does nothing.
      - The store is a repository of restic. Its password is C(trivet_secrets.backup_password); keep a copy of the vault file and of its password elsewhere.
    options: &options
      backup_enabled:
        description: Whether the environment is backed up. Set it in the inventory, for all nodes alike.
        type: bool
        default: false
      backup_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [openssh-client, restic]
      backup_repository:
        description:
          - Where backups go, as restic writes it, such as C(s3:https://s3.example/bucket) or C(rest:https://user:password@host/).
          - Empty for the machine of the group C(trivet_backup), which gets an account for it.
        type: str
        default: ""
      backup_variables:
        description: Variables of restic's environment, such as the keys of an S3 store. Put secrets into the vault.
        type: dict
        default: {}
      backup_options:
        description: Options of restic, as its C(--option) takes them. Only with C(backup_repository).
        type: list
        elements: str
        default: []
      backup_append_only:
        description: The store takes nothing away, as C(rest-server --append-only). Its owner has to prune it then.
        type: bool
        default: false
      backup_hours:
        description: Hours between two backups.
        type: float
        default: 6
      backup_proof_hours:
        description: Hours after which C(status) says that the newest proven backup is too old.
        type: float
        default: 24
      backup_point_in_time_days:
        description: Days of which any moment can be restored.
        type: float
        default: 7
      backup_database_mib:
        description: MiB of the database that are read in a second at most; 0 for no limit.
        type: int
        default: 0
      backup_excluded:
        description: Patterns of shared files that are left out, as restic has them. C(var/locks) always is.
        type: list
        elements: str
        default: ["**/var/cache", "**/var/page_cache", "**/var/view_preprocessed", "**/var/tmp", "**/var/session"]
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
