---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: redis
  author: Trivet
  description: Run Redis or Valkey with Sentinel for cache and sessions
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [redis, sentinel, cache, session]
dependencies: []
