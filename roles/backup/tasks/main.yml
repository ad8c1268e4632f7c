---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the backup settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the backup tools
  ansible.builtin.import_tasks: install.yml

- name: Configure backups
  ansible.builtin.import_tasks: configure.yml

- name: Start or remove the backup timers
  ansible.builtin.import_tasks: schedule.yml
