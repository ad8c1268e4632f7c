---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the packages of PHP
  ansible.builtin.apt:
    name: "{{ __php_fpm_all_packages }}"
    install_recommends: false
  when: __php_fpm_all_packages | difference(ansible_facts['packages'] | default({})) | length > 0

- name: Look for agents of New Relic and Blackfire that Trivet has installed
  trivet.commerce.command:
    script: for name in {{ __php_fpm_vendors | join(' ') }}; do test ! -f {{ __php_fpm_vendor_source }} || echo $name; done
  vars:
    __php_fpm_vendor_name: $name
  register: __php_fpm_vendors_present
  changed_when: false
  check_mode: false

- name: Have the agent of each vendor whose key is given, and of no other
  ansible.builtin.include_tasks: "{{ 'vendor.yml' if __php_fpm_vendor_name in __php_fpm_vendors_wanted else 'vendor_absent.yml' }}"
  loop: "{{ __php_fpm_vendors_wanted | union(__php_fpm_vendors_present.stdout_lines) | sort }}"
  loop_control:
    loop_var: __php_fpm_vendor_name
