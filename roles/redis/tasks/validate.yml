---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the Redis settings
  ansible.builtin.assert:
    that:
      - __redis_nodes | length in [1, 3]
      - __redis_addresses | unique | length == __redis_nodes | length
      - trivet_secrets.redis_password | default('') is match('^[A-Za-z0-9_.~-]{16,}$')
      - redis_session_min_replicas | int in [0, 1]
      - redis_engine == 'redis' or lookup('trivet.commerce.contract', 'base_debian_release') != 'bookworm'
    fail_msg: >-
      Redis needs one or three nodes with unique addresses; redis_session_min_replicas must be 0 or 1, trivet_secrets.redis_password
      must have at least 16 letters, digits or _ . ~ -, and redis_engine must be redis on Debian 12, which has no Valkey
    quiet: true
