---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check that Debian accepts the vendor's key
  ansible.builtin.assert:
    that: search_version is version('3', '>=') or lookup('trivet.commerce.contract', 'debian_version') | int < 13
    fail_msg: >-
      Debian 13 rejects the key of the vendor's OpenSearch 2, which is signed with SHA-1.
      Remove search_version, or build the package with packaging/search/build.
    quiet: true
  when:
    - search_engine == 'opensearch'
    - search_repository_local_directory | length == 0
    - "'//artifacts.opensearch.org/' in search_repository_source"
