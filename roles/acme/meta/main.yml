---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: acme
  author: Trivet
  description: Order and renew the TLS certificate with ACME
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [acme, letsencrypt, tls]
dependencies: []
