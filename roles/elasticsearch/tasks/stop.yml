---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Leave it to the role search
  ansible.builtin.import_role:
    name: trivet.commerce.search
    tasks_from: stop
