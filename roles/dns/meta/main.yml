---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: dns
  author: Trivet
  description: Publish only healthy addresses in DNS
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [dns, gdnsd, nsupdate]
dependencies: []
