---
# SPDX-License-Identifier: GPL-3.0-or-later
# Releases all addresses that this node still holds. The caller must run stop afterwards.
- name: Stop keepalived without waiting
  trivet.commerce.unit:
    name: keepalived.service
    state: stopped
    no_block: true
  when: __gateway_by_arp
