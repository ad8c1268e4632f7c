---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the metrics store packages
  ansible.builtin.apt:
    name: "{{ metrics_packages }}"
    install_recommends: false
    lock_timeout: 120
    policy_rc_d: 101
  when:
    - metrics_enabled | bool and __metrics_stores
    - metrics_packages is not subset(ansible_facts['packages'] | default({}) | list)
