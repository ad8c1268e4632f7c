---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the page cache packages
  ansible.builtin.apt:
    name: "{{ cache_packages }}"
    install_recommends: false
    lock_timeout: 120
    policy_rc_d: 101
  when:
    - cache_enabled | bool
    - cache_packages is not subset(ansible_facts['packages'] | default({}) | list)
