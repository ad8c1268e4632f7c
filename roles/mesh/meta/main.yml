---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: mesh
  author: Trivet
  description: Encrypt traffic between nodes with WireGuard
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [wireguard, encryption, network]
dependencies: []
