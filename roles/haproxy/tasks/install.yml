---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the HAProxy packages
  ansible.builtin.apt:
    name: "{{ haproxy_packages }}"
    install_recommends: false
    lock_timeout: 120
  when: haproxy_packages | difference(ansible_facts.packages | default({}) | list) | length > 0
