---
# SPDX-License-Identifier: GPL-3.0-or-later
# An order that fails ends no converge: the names may not lead here yet. `trivet status` tells of it, or `trivet grid certificate`.
- name: Show the certificate of the environment, and order one if it is due
  trivet.commerce.command:
    cmd: "{{ __acme_renew }}"
  register: __acme_renewed
  changed_when: (__acme_renewed.stdout | default('{}', true) | from_json).changed | default(false)
  failed_when: __acme_renewed.rc != 0 and '"failure"' not in __acme_renewed.stdout
  when: acme_enabled | bool

- name: Start the timer of the renewal
  trivet.commerce.unit:
    name: trivet-acme.timer
    state: started
    enabled: true
  when: acme_enabled | bool
