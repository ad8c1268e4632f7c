---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: edge
  author: Trivet
  description: Run a remote cache in front of the nodes
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [varnish, haproxy, cdn]
dependencies: []
