---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Reject a removed task file
  ansible.builtin.import_role:
    name: trivet.commerce.former_names
    tasks_from: drain
