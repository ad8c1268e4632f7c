---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the GlusterFS settings
  ansible.builtin.assert:
    quiet: true
    that:
      - __files_nodes | length in [1, 3]
      - files_brick is not match(files_mount ~ '(/|$)')
      - files_ping_timeout_seconds | int >= 2
    fail_msg: >-
      GlusterFS needs one or three nodes; files_brick must be outside files_mount, and files_ping_timeout_seconds at least 2
