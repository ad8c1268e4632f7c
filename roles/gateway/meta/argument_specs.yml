---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Manage the gateway addresses with VRRP
    description:
      - keepalived runs one unicast VRRP instance per address. An address prefers its home node, but never leaves a healthy holder by itself.
      - Start HAProxy first. Does nothing unless C(trivet_gateway_mode) is V(arp).
    options: &options
      gateway_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [iproute2, keepalived, nftables]
      gateway_addresses:
        description: IPv4 gateway addresses. Node 1 is home to the first, and so on.
        type: list
        elements: str
        default: "{{ trivet_gateway_addresses }}"
      gateway_interface:
        description: Interface for the node and gateway addresses.
        type: str
        default: "{{ trivet_interface }}"
      gateway_node_address:
        description: Source address for VRRP.
        type: str
        default: "{{ trivet_address }}"
      gateway_advert_interval_seconds:
        description: Advertisement interval in seconds. Failover takes three intervals.
        type: float
        default: 0.3
      gateway_priority_home:
        description: VRRP priority of the home node, at most 254. A higher one shortens a switchover.
        type: int
        default: 250
      gateway_priority_step:
        description: Priority decrease for each following node.
        type: int
        default: 10
      gateway_router_id_first:
        description: Virtual router ID of the first address; the others count up.
        type: int
        default: 51
      gateway_settle_seconds:
        description: Seconds after startup during which a node does not claim other nodes' addresses.
        type: int
        default: 10
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
