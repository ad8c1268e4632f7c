---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: metrics
  author: Trivet
  description: Metrics, transactions, profiles and errors of a shop
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [metrics, monitoring, magento]
dependencies: []
