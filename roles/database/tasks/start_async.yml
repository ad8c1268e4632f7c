---
# SPDX-License-Identifier: GPL-3.0-or-later
# Starts a configured member without waiting. The caller must run start afterwards, which also enables the unit. As at boot,
# the member joins or waits for an existing cluster and never forms a new one.
- name: Mark the start as incomplete
  ansible.builtin.import_tasks: unfinished.yml

- name: Start MariaDB without waiting
  trivet.commerce.unit:
    name: mariadb
    state: started
    no_block: true
