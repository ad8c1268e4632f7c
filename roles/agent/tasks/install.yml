---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the agent packages
  ansible.builtin.apt:
    name: "{{ agent_packages }}"
    install_recommends: false
    lock_timeout: 120
  when: agent_packages | difference(ansible_facts.packages | default({}) | list) | length > 0
