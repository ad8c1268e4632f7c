---
# SPDX-License-Identifier: GPL-3.0-or-later
# For a version change, or when the role runs on its own. site.yml installs the first version with all other packages.
- name: Check that the package is on the controller
  ansible.builtin.import_tasks: package_there.yml

- name: Create the package cache directory
  trivet.commerce.files:
    directories:
      - {path: "{{ __search_package_cache }}"}

- name: Copy the package to the node
  ansible.builtin.copy:
    src: "{{ search_package_files | first }}"
    dest: "{{ __search_package_cache }}/"
    mode: "0644"

- name: Install the copied package
  ansible.builtin.apt:
    deb: "{{ __search_package_cache }}/{{ search_package_files | first | basename }}"
    install_recommends: false
    policy_rc_d: 101
  when: not ansible_check_mode
