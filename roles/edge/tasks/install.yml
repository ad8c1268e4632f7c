---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the Debian of the edge
  ansible.builtin.assert:
    that: __edge_system == 'Debian ' ~ lookup('trivet.commerce.contract', 'debian_version')
    fail_msg: "{{ inventory_hostname }} runs {{ __edge_system }}; set its base_debian_release to the name of its Debian"
    quiet: true
  vars:
    __edge_system: "{{ ansible_facts['distribution'] }} {{ ansible_facts['distribution_major_version'] }}"

# Debian's Varnish would start on all addresses.
- name: Install the packages of the edge
  ansible.builtin.apt:
    name: "{{ edge_packages }}"
    install_recommends: false
    update_cache: true
    lock_timeout: 120
    policy_rc_d: 101
  when: edge_packages is not subset(ansible_facts['packages'] | list)
