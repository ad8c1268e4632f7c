---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the DNS services
  trivet.commerce.unit:
    name: "{{ __dns_units }}"
    state: started
    enabled: true
  when: dns_enabled | bool

# A provider error does not fail the converge; `trivet status` reports it.
- name: Wait for the DNS services to respond
  trivet.commerce.command:
    argv: [trivet-agent, dns, status, --wait, "60"]
  changed_when: false
  when: dns_enabled | bool
