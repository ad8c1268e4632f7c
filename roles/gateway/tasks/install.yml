---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the gateway packages
  ansible.builtin.apt:
    name: "{{ gateway_packages }}"
    install_recommends: false
    lock_timeout: 120
  when:
    - __gateway_by_arp
    - gateway_packages | difference(ansible_facts.packages | default({}) | list) | length > 0
