---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: search
  author: Trivet
  description: Run an OpenSearch or Elasticsearch member on each node
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [elasticsearch, opensearch, search, cluster]
dependencies: []
