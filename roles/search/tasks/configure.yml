---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Inspect the search engine
  ansible.builtin.include_tasks: look.yml
  when: not (__search_looked | default(false))

- name: Write the search engine configuration
  trivet.commerce.files:
    directories: "{{ [{'path': __search_drop_in | dirname}] + (__search_java_folders if search_engine == 'opensearch' else []) }}"
    files: "{{ (__search_java_files if search_engine == 'opensearch' else []) + __search_own_files }}"
    pending: [{restart: search}]
  vars:
    __search_java_folders: [{path: "{{ __search_java }}"}, {path: "{{ __search_java }}/bin"}]
    __search_java_files: [{src: java.j2, dest: "{{ __search_java }}/bin/java", mode: "0755"}]
    __search_own_files:
      - {src: engine.yml.j2, dest: "{{ __search_folder }}/{{ search_engine }}.yml", group: "{{ search_engine }}", mode: "0640"}
      - {src: jvm.options.j2, dest: "{{ __search_folder }}/jvm.options.d/trivet.options", group: "{{ search_engine }}", mode: "0640"}
      - {src: trivet.conf.j2, dest: "{{ __search_drop_in }}"}
  register: __search_files

- name: Mark an outdated search engine as pending restart
  trivet.commerce.files:
    directories:
      - {path: "{{ __search_marker | dirname }}"}
    files:
      - dest: "{{ __search_marker }}"
        content: "{{ {'service': 'search', 'reason': 'version ' ~ search_version ~ ' is wanted', 'files': []} | to_json }}"
        # Keep an existing marker, which describes an earlier change.
        force: false
  when:
    - __search_active
    - __search_is_older
