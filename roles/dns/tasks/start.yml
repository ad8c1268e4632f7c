---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the watcher, and gdnsd where the nodes serve the zone
  trivet.commerce.unit:
    name: "{{ __dns_units }}"
    state: started
    enabled: true
  when: dns_enabled | bool

# A provider that refuses ends no converge. `trivet status` tells of it.
- name: Wait until they answer
  trivet.commerce.command:
    argv: [trivet-agent, dns, status, --wait, "60"]
  changed_when: false
  when: dns_enabled | bool
