---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Run the files role
  ansible.builtin.import_role:
    name: trivet.commerce.files
    tasks_from: stop
