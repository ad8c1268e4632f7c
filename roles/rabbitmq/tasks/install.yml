---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the RabbitMQ packages
  ansible.builtin.apt:
    name: "{{ rabbitmq_packages }}"
    install_recommends: false
    policy_rc_d: 101
  when:
    - rabbitmq_enabled | bool
    - rabbitmq_packages is not subset(ansible_facts['packages'] | default({}) | list)
