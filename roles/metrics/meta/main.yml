---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: metrics
  author: Trivet
  description: Record metrics, transactions, profiles and errors
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [metrics, monitoring, magento]
dependencies: []
