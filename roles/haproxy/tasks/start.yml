---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start HAProxy
  trivet.commerce.unit:
    name: haproxy.service
    state: started
    enabled: true
    # systemd 252 does not detect a new drop-in directory.
    daemon_reload: "{{ __haproxy_files.changed_files | default([]) | select('match', '/etc/systemd/') | length > 0 }}"

- name: Start the guard
  ansible.builtin.import_tasks: start_guard.yml
  when: inventory_hostname in groups['trivet_nodes']
