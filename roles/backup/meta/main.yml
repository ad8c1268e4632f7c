---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: backup
  author: Trivet
  description: Back up the database and shared files, with point-in-time recovery
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [backup, restic, mariadb]
dependencies: []
