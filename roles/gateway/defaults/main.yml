---
# SPDX-License-Identifier: GPL-3.0-or-later
gateway_packages:
  - iproute2
  - keepalived
  - nftables
gateway_addresses: "{{ trivet_gateway_addresses }}"
gateway_interface: "{{ trivet_interface }}"
gateway_node_address: "{{ trivet_address }}"
gateway_advert_interval_seconds: 0.3
# A backup waits (256 - priority) / 256 of an advert interval after the holder resigns, and no node answers ARP until then.
gateway_priority_home: 250
gateway_priority_step: 10
gateway_router_id_first: 51
gateway_settle_seconds: 10
