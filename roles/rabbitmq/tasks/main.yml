---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the RabbitMQ settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install RabbitMQ
  ansible.builtin.import_tasks: install.yml

- name: Configure RabbitMQ
  ansible.builtin.import_tasks: configure.yml

- name: Start RabbitMQ
  ansible.builtin.import_tasks: start.yml

- name: Apply the RabbitMQ definitions
  ansible.builtin.import_tasks: definitions.yml

- name: Stop RabbitMQ if disabled
  ansible.builtin.import_tasks: absent.yml
  when:
    - not rabbitmq_enabled | bool
    - "'rabbitmq-server' in ansible_facts['packages'] | default({})"
