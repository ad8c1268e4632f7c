---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the GlusterFS settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install GlusterFS
  ansible.builtin.import_tasks: install.yml

- name: Configure GlusterFS
  ansible.builtin.import_tasks: configure.yml

- name: Start GlusterFS
  ansible.builtin.import_tasks: start.yml
