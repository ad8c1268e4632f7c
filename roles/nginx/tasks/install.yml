---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the nginx packages
  ansible.builtin.apt:
    name: "{{ nginx_packages }}"
    install_recommends: false
  when: nginx_packages | difference(ansible_facts['packages'] | default({})) | length > 0
