---
# SPDX-License-Identifier: GPL-3.0-or-later
# The caller must run stop afterwards.
- name: Prepare MariaDB for a stop
  ansible.builtin.import_tasks: prepare_stop.yml

- name: Stop MariaDB without waiting
  trivet.commerce.unit:
    name: mariadb
    state: stopped
    no_block: true
