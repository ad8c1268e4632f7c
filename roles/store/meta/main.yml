---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: store
  author: Trivet
  description: Install the demo shop
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [store, shop, php]
dependencies: []
