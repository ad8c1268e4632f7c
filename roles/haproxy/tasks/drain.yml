---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Refuse a former verb
  ansible.builtin.import_role:
    name: trivet.commerce.former_names
    tasks_from: drain
