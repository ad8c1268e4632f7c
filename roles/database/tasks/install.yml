---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the MariaDB packages
  ansible.builtin.apt:
    name: "{{ database_packages + __database_packages_of_series }}"
    install_recommends: false
    policy_rc_d: 101
  when: (database_packages + __database_packages_of_series) is not subset(ansible_facts['packages'] | default({}) | list)
