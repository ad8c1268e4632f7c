---
# SPDX-License-Identifier: GPL-3.0-or-later
# A failed order does not fail the converge, because DNS may not point here yet. `trivet status` or `trivet grid certificate` reports it.
- name: Install the current certificate and renew it if due
  trivet.commerce.command:
    cmd: "{{ __acme_renew }}"
  register: __acme_renewed
  changed_when: (__acme_renewed.stdout | default('{}', true) | from_json).changed | default(false)
  failed_when: __acme_renewed.rc != 0 and '"failure"' not in __acme_renewed.stdout
  when: acme_enabled | bool

- name: Start the renewal timer
  trivet.commerce.unit:
    name: trivet-acme.timer
    state: started
    enabled: true
  when: acme_enabled | bool
