---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the MariaDB settings
  ansible.builtin.assert:
    that:
      - __database_nodes | length in [1, 3]
      - trivet_node_id | int in range(1, __database_nodes | length + 1)
      - __database_addresses | unique | length == __database_nodes | length
      - database_flush_log_at_commit | int in [0, 1, 2]
      - database_max_transaction_mib | int in range(0, 2048)
    fail_msg: >-
      MariaDB needs one or three nodes with IDs from 1 and unique addresses; database_flush_log_at_commit must be 0, 1 or 2,
      and database_max_transaction_mib between 0 (unlimited) and 2047
    quiet: true

- name: Check that the installed MariaDB has the inventory's series
  ansible.builtin.assert:
    that: __database_installed_series in ['', __database_series]
    fail_msg: >-
      database_series is {{ __database_series }}, but {{ inventory_hostname }} has MariaDB {{ __database_installed_series }}.
      A converge never changes the series: docs/how-to/versions.md
    quiet: true
  when: hostvars[inventory_hostname].database_series is defined
