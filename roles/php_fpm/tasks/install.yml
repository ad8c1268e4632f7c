---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the PHP packages
  ansible.builtin.apt:
    name: "{{ __php_fpm_all_packages }}"
    install_recommends: false
  when: __php_fpm_all_packages | difference(ansible_facts['packages'] | default({})) | length > 0

- name: Find New Relic and Blackfire agents installed by Trivet
  trivet.commerce.command:
    script: for name in {{ __php_fpm_vendors | join(' ') }}; do test ! -f {{ __php_fpm_vendor_source }} || echo $name; done
  vars:
    __php_fpm_vendor_name: $name
  register: __php_fpm_vendors_present
  changed_when: false
  check_mode: false

- name: Install or remove the New Relic and Blackfire agents
  ansible.builtin.include_tasks: "{{ 'vendor.yml' if __php_fpm_vendor_name in __php_fpm_vendors_wanted else 'vendor_absent.yml' }}"
  loop: "{{ __php_fpm_vendors_wanted | union(__php_fpm_vendors_present.stdout_lines) | sort }}"
  loop_control:
    loop_var: __php_fpm_vendor_name
