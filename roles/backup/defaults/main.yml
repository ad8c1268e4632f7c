---
# SPDX-License-Identifier: GPL-3.0-or-later
backup_enabled: "{{ lookup('trivet.commerce.contract', 'backup_enabled') }}"
backup_packages: [openssh-client, restic]

# Empty: back up to the machine in the trivet_backup group.
backup_repository: ""
backup_variables: {}
backup_options: []
backup_append_only: false

backup_hours: 6
backup_proof_hours: 24
backup_point_in_time_days: 7

backup_database_mib: 0
backup_excluded: ["**/var/cache", "**/var/page_cache", "**/var/view_preprocessed", "**/var/tmp", "**/var/session"]
