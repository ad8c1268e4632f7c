---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Prepare MariaDB for a stop
  ansible.builtin.import_tasks: prepare_stop.yml

- name: Stop MariaDB and wait for it
  trivet.commerce.unit:
    name: mariadb
    state: stopped
  timeout: "{{ database_stop_timeout_seconds | int + 30 }}"
