---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: solr
  author: Trivet
  description: Run Solr on one node at a time
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [solr, search]
dependencies: []
