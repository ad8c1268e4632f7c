---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Inspect the search engine
  ansible.builtin.include_tasks: look.yml
  when: not (__search_looked | default(false))

- name: Install Java for the search engine
  ansible.builtin.apt:
    name: "{{ search_packages }}"
    install_recommends: false
    policy_rc_d: 101
  when: search_packages is not subset(ansible_facts['packages'] | default({}) | list)

# Never replace the JARs of a running engine. Upgrades happen in a rollout, between stop and start.
- name: Install the search engine package
  ansible.builtin.include_tasks: "{{ 'install_local.yml' if search_repository_local_directory else 'install_vendor.yml' }}"
  when:
    - not __search_is_wanted
    - not __search_is_newer
    - not __search_active
