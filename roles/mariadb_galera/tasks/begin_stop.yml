---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Run the database role
  ansible.builtin.import_role:
    name: trivet.commerce.database
    tasks_from: stop_async
