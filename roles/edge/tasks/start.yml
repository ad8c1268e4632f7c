---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start HAProxy and the timer of its certificate
  trivet.commerce.unit:
    name: [haproxy.service, trivet-edge-certificate.timer]
    state: started
    enabled: true

- name: Show the certificate of the shop
  trivet.commerce.command:
    argv: [trivet-agent, edge, certificate, --wait, "30"]
  register: __edge_certificate
  changed_when: "'true' in __edge_certificate.stdout | default('')"

# No rotation comes here, and none is needed: HAProxy asks the nodes meanwhile.
- name: Restart a Varnish whose settings have changed
  trivet.commerce.command:
    script: |
      test -e /etc/trivet/pending-restart/cache || exit 0
      systemctl restart varnish.service && echo changed
  register: __edge_restarted
  changed_when: "'changed' in __edge_restarted.stdout | default('')"

- name: Start its Varnish and its relay
  ansible.builtin.include_role:
    name: trivet.commerce.cache
    tasks_from: start
