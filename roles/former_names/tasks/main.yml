---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Copy deprecated variables to their current names
  ansible.builtin.set_fact: # noqa: var-naming[no-role-prefix] They are other roles' variables.
    "{{ former_names_variable.name }}": "{{ former_names_variable.value }}"
  loop: "{{ query('trivet.commerce.former_names') }}"
  loop_control:
    loop_var: former_names_variable
    label: "{{ former_names_variable.message }}"
