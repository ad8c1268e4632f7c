---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start HAProxy
  trivet.commerce.unit:
    name: haproxy.service
    state: started
    enabled: true

- name: Start the guard
  ansible.builtin.import_tasks: start_guard.yml
  when: inventory_hostname in groups['trivet_nodes']

# One node at a time: the others then fetch the first node's rule, and sign logins with the same key.
- name: Set the first site password
  trivet.commerce.command:
    argv: [trivet-agent, guard, seed]
    stdin: "{{ haproxy_site_password | string }}"
    drift_check: test -e {{ lookup('trivet.commerce.contract', 'guard_directory') }}/rules.json
  register: __haproxy_seeded
  changed_when: __haproxy_seeded.rc == 0 and (__haproxy_seeded.stdout | default('{}', true) | from_json).changed | default(false)
  throttle: 1
  no_log: true
  when:
    - inventory_hostname in groups['trivet_nodes']
    - haproxy_site_password is truthy
