---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop keepalived and release this node's addresses
  trivet.commerce.unit:
    name: keepalived.service
    state: stopped
  when: __gateway_by_arp
