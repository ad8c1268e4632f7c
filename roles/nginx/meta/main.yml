---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  author: Trivet
  description: Run nginx in front of the node's PHP-FPM
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: []
