---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the metrics settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the metrics store
  ansible.builtin.import_tasks: install.yml

- name: Configure metrics
  ansible.builtin.import_tasks: configure.yml

- name: Start the metrics services
  ansible.builtin.import_tasks: start.yml

- name: Stop the metrics services if disabled
  ansible.builtin.import_tasks: absent.yml
