---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: cache
  author: Trivet
  description: Run a Varnish page cache on each node
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [varnish, cache, magento]
dependencies: []
