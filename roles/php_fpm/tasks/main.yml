---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the PHP-FPM settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install PHP-FPM
  ansible.builtin.import_tasks: install.yml

- name: Configure PHP-FPM
  ansible.builtin.import_tasks: configure.yml

- name: Start PHP-FPM
  ansible.builtin.import_tasks: start.yml
