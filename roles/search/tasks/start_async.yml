---
# SPDX-License-Identifier: GPL-3.0-or-later
# Starts a configured engine without waiting: it is the slowest service and depends on no other. The start counts as incomplete
# until the caller runs start.
- name: Inspect the search engine unless configure.yml already did
  ansible.builtin.include_tasks: look.yml
  when: __search_files is not defined

- name: Start the search engine if it is not in its cluster
  when:
    - not __search_settled
    - not ansible_check_mode
  block:
    - name: Set the initial nodes of a new cluster
      ansible.builtin.import_tasks: name_initial_nodes.yml

    - name: Mark the start as incomplete
      trivet.commerce.files:
        directories:
          - {path: "{{ __search_begun | dirname }}"}
        files:
          - {src: begun.conf.j2, dest: "{{ __search_begun }}"}
        temporary: true

    - name: Start the search engine without waiting
      trivet.commerce.unit:
        name: "{{ __search_unit }}"
        state: started
        daemon_reload: true
        no_block: true
