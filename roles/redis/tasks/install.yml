---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the Redis packages
  ansible.builtin.apt:
    name: "{{ redis_packages }}"
    install_recommends: false
    policy_rc_d: 101
  when: redis_packages is not subset(ansible_facts['packages'] | default({}) | list)
