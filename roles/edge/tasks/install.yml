---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the edge's Debian release
  ansible.builtin.assert:
    that: __edge_system == 'Debian ' ~ lookup('trivet.commerce.contract', 'debian_version')
    fail_msg: "{{ inventory_hostname }} runs {{ __edge_system }}; set its base_debian_release to the matching Debian release"
    quiet: true
  vars:
    __edge_system: "{{ ansible_facts['distribution'] }} {{ ansible_facts['distribution_major_version'] }}"

# policy_rc_d stops Debian's Varnish from starting and listening on all addresses.
- name: Install the edge packages
  ansible.builtin.apt:
    name: "{{ edge_packages }}"
    install_recommends: false
    update_cache: true
    lock_timeout: 120
    policy_rc_d: 101
  when: edge_packages is not subset(ansible_facts['packages'] | list)
