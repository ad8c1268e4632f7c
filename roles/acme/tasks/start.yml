---
# SPDX-License-Identifier: GPL-3.0-or-later
# An order that fails ends no converge: the names may not lead here yet. `trivet status` tells of it.
- name: Show the certificate of the environment, and order one if it is due
  trivet.commerce.command:
    argv: [trivet-agent, acme, renew]
  register: __acme_renewed
  changed_when: (__acme_renewed.stdout | default('{}', true) | from_json).changed | default(false)
  when: acme_enabled | bool

- name: Start the timer of the renewal
  trivet.commerce.unit:
    name: trivet-acme.timer
    state: started
    enabled: true
  when: acme_enabled | bool
