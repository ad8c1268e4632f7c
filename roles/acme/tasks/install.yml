---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the ACME packages
  ansible.builtin.apt:
    name: "{{ acme_packages }}"
    install_recommends: false
    lock_timeout: 120
  when:
    - acme_enabled | bool
    - acme_packages is not subset(ansible_facts['packages'] | default({}) | list)
