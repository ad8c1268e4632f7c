---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the DNS packages
  ansible.builtin.apt:
    name: "{{ dns_packages }}"
    install_recommends: false
    lock_timeout: 120
    policy_rc_d: 101
  when:
    - dns_enabled | bool
    - dns_packages is not subset(ansible_facts['packages'] | default({}) | list)
