---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check that the controller has the search engine package
  ansible.builtin.assert:
    that: search_package_files | length > 0
    fail_msg: >-
      {{ search_repository_local_directory }} has no package of {{ search_engine }} {{ search_version }}.
      Build it: packaging/search/build --engine {{ search_engine }} --version {{ search_version }} --output {{ search_repository_local_directory }}
    quiet: true
  when:
    - search_repository_local_directory | length > 0
    - not __search_is_wanted
    - not __search_is_newer

- name: Check that the vendor's repository provides the package
  ansible.builtin.include_tasks: check_vendor.yml
  when:
    - search_repository_local_directory | length == 0
    - __search_is_older
