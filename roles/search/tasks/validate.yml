---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the search engine settings
  ansible.builtin.assert:
    that:
      - __search_nodes | length in [1, 3]
      - search_engine in ['opensearch', 'elasticsearch']
      - search_mmap in ['auto', 'always', 'never']
      - search_heap_mib | int >= 128
      - search_heap_mib | int <= ansible_facts['memtotal_mb'] // 2
      - search_repository_local_directory is match('/')
        or (search_repository_key_file | length > 0 and search_repository_key_fingerprint | length > 0)
    fail_msg: >-
      the search role needs one or three nodes; search_engine must be opensearch or elasticsearch, search_mmap auto, always or never,
      and search_heap_mib from 128 to half of the memory; set either search_repository_local_directory (an absolute path), or
      search_repository_key_file and search_repository_key_fingerprint
    quiet: true

- name: Check that the engine supports this Debian's Java
  ansible.builtin.assert:
    that: lookup('trivet.commerce.contract', 'search_java_version') in __search_runs_on
    fail_msg: >-
      {{ search_engine }} {{ search_version }} from packaging/search runs on Java {{ __search_runs_on | join(' or ') }}, but this node's
      Debian has {{ lookup('trivet.commerce.contract', 'search_java_version') }}. Set another search_version or search_engine, or use
      the vendor's packages.
    quiet: true
  when: search_repository_local_directory | length > 0

- name: Check that search_version can read the existing data
  ansible.builtin.assert:
    that:
      - not __search_is_newer
      # Source: OpenSearch 3.0, minimum version for a rolling upgrade.
      - __search_installed == '' or search_version is version('3', '<') or __search_installed_version is version('2.19', '>=')
    fail_msg: >-
      This node has {{ search_engine }} {{ __search_installed_version }}, and search_version is {{ search_version }}. An engine cannot
      read data from a newer version, and OpenSearch 3 cannot read data older than 2.19. Set
      search_version: {{ __search_installed_version if __search_is_newer else '2.19.4' }}
    quiet: true

- name: Check that the search engine package is available
  ansible.builtin.import_tasks: package_there.yml
