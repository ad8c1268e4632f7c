---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Run the search role
  ansible.builtin.import_role:
    name: trivet.commerce.search
    tasks_from: stop
