---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Leave it to the role files
  ansible.builtin.import_role:
    name: trivet.commerce.files
