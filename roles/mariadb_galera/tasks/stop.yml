---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Leave it to the role database
  ansible.builtin.import_role:
    name: trivet.commerce.database
    tasks_from: stop
