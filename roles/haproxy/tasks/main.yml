---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the HAProxy settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install HAProxy
  ansible.builtin.import_tasks: install.yml

- name: Configure HAProxy
  ansible.builtin.import_tasks: configure.yml

- name: Start HAProxy
  ansible.builtin.import_tasks: start.yml
