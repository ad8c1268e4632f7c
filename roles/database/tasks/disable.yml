---
# SPDX-License-Identifier: GPL-3.0-or-later
# Used by rollouts. After a resize, MariaDB would otherwise boot with the old configuration and need a second start.
- name: Disable MariaDB until this role starts it again
  trivet.commerce.command:
    cmd: trivet-agent units disable mariadb --owner {{ database_disable_owner }} --expires {{ database_disable_expires_seconds }}
  register: __database_disabled
  changed_when: __database_disabled is succeeded and (__database_disabled.stdout | from_json).changed
