---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the packages of PHP
  ansible.builtin.apt:
    name: "{{ __php_fpm_all_packages }}"
    install_recommends: false
  when: __php_fpm_all_packages | difference(ansible_facts['packages'] | default({})) | length > 0
