---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Set the initial nodes of a new cluster
  ansible.builtin.import_tasks: name_initial_nodes.yml

# Also waits for a start from start_async.yml.
- name: Start the search engine service
  trivet.commerce.unit:
    name: "{{ __search_unit }}"
    state: started
    enabled: true
    daemon_reload: "{{ 'begun' not in __search_look.stdout_lines or __search_files is defined }}"

- name: Wait for this node to join the search cluster
  trivet.commerce.command:
    argv: [curl, --noproxy, '*', --silent, --show-error, --fail, --max-time, "15", "{{ __search_url }}/_cluster/state/master_node?master_timeout=5s"]
  register: __search_joined
  changed_when: false
  until: __search_joined.stdout is search('"cluster_uuid":"(?!_na_)')
  delay: 1
  retries: "{{ search_start_timeout_seconds | int }}"

- name: Record the cluster membership
  trivet.commerce.files:
    files:
      - content: "{{ (__search_joined.stdout | from_json).cluster_uuid }}\n"
        dest: "{{ __search_formed }}"
        owner: "{{ search_engine }}"
        group: "{{ search_engine }}"
    absent:
      - "{{ __search_formation }}"
      - "{{ __search_begun }}"
      - "{{ __search_marker }}"
      - "{{ __search_disabled }}"
