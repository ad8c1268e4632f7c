---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the gateway addresses and priorities
  ansible.builtin.assert:
    that:
      - gateway_addresses | length > 0
      - gateway_addresses | length <= groups['trivet_nodes'] | length
      - gateway_addresses | unique | length == gateway_addresses | length
      - gateway_node_address not in gateway_addresses
      - gateway_priority_home <= 254
      - gateway_priority_home - gateway_priority_step * (groups['trivet_nodes'] | length - 1) > 0
    fail_msg: >-
      trivet_gateway_addresses must be 1 to {{ groups['trivet_nodes'] | length }} unique addresses that are not node addresses,
      and all VRRP priorities must be between 1 and 254
    quiet: true
  when: __gateway_by_arp
