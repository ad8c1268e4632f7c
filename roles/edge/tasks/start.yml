---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start HAProxy and the certificate timer
  trivet.commerce.unit:
    name: [haproxy.service, trivet-edge-certificate.timer]
    state: started
    enabled: true

- name: Start the guard
  ansible.builtin.import_tasks: ../../haproxy/tasks/start_guard.yml

- name: Install the shop's certificate
  trivet.commerce.command:
    argv: [trivet-agent, edge, certificate, --wait, "30"]
  register: __edge_certificate
  changed_when: "'true' in __edge_certificate.stdout | default('')"

# Edges need no rollout: HAProxy sends requests to the nodes during the restart.
- name: Restart Varnish if its settings changed
  trivet.commerce.command:
    script: |
      test -e /etc/trivet/pending-restart/cache || exit 0
      systemctl restart varnish.service && echo changed
  register: __edge_restarted
  changed_when: "'changed' in __edge_restarted.stdout | default('')"

- name: Start Varnish and the purge relay
  ansible.builtin.include_role:
    name: trivet.commerce.cache
    tasks_from: start
