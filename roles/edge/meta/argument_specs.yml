---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: A cache in another place, in front of the nodes
    description:
      - HAProxy, Varnish, and a relay that follows the purges of the nodes. It needs C(edge_enabled) and C(cache_enabled).
    options: &options
      edge_enabled:
        description: Whether the nodes let edges in. Set it in the inventory, for all machines alike.
        type: bool
        default: false
      edge_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [haproxy, openssl, python3, varnish, varnish-modules]
      edge_names:
        description: Names in C(dns_zone) that lead to this edge while it serves. A name whose edges are all dead leads to the nodes.
        type: list
        elements: str
        default: []
      edge_address:
        description: Its public IPv4 address, where that is not C(ansible_host).
        type: str
        default: ""
      edge_origin_addresses:
        description: Where it reaches port 443 of the nodes. Set it where their public addresses are not those of the inventory.
        type: list
        elements: str
        default: "{{ trivet_gateway_addresses | default([]) + trivet_balancer_addresses | default([]) }}"
      edge_memory_mib:
        description: Memory for pages and files; at least 32. Answers that pass through may take half as much again. A change empties the edge.
        type: int
        default: "{{ ansible_facts['memtotal_mb'] | default(512) * 2 // 5 }}"
      edge_file_paths:
        description: Beginnings of the paths of files that it keeps, where their web server lets browsers do so.
        type: list
        elements: str
        default: [/static/, /media/]
      edge_file_seconds:
        description: How long it keeps a file at most. A file that is replaced under its name sends no purge.
        type: int
        default: 3600
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
