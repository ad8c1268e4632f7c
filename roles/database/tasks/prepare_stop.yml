---
# SPDX-License-Identifier: GPL-3.0-or-later
# A server that gets SIGTERM while it starts may hang.
- name: Wait for a MariaDB start in progress, or abort it
  trivet.commerce.command:
    script: |
      [ "$(systemctl is-active mariadb)" != activating ] || trivet-agent database prepare-stop
    drift_check: ""
  register: __database_prepared_stop
  changed_when: (__database_prepared_stop.stdout | default('{}', true) | from_json).aborted | default(false)
