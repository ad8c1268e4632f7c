---
# SPDX-License-Identifier: GPL-3.0-or-later
# Begins the start of a configured engine and does not wait for it: of all services it takes longest, and needs none of the
# others. Whoever calls this calls start afterwards: until then nobody takes the start for done.
- name: Look at the search engine, unless configure.yml did it a moment ago
  ansible.builtin.include_tasks: look.yml
  when: __search_files is not defined

- name: Begin to start the search engine where it is not in its cluster
  when:
    - not __search_settled
    - not ansible_check_mode
  block:
    - name: Form the cluster when it is a new one
      ansible.builtin.import_tasks: name_initial_nodes.yml

    - name: Remember that the start is to be waited for
      trivet.commerce.files:
        directories:
          - {path: "{{ __search_begun | dirname }}"}
        files:
          - {src: begun.conf.j2, dest: "{{ __search_begun }}"}

    - name: Begin to start the search engine
      trivet.commerce.unit:
        name: "{{ __search_unit }}"
        state: started
        daemon_reload: true
        no_block: true
