---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run a remote cache in front of the nodes
    description:
      - Runs HAProxy, Varnish and a relay that follows the nodes' purges. Needs C(edge_enabled) and C(cache_enabled).
    options: &options
      edge_enabled:
        description: Let edges connect to the nodes. Set it for all machines.
        type: bool
        default: false
      edge_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [haproxy, openssl, python3, varnish, varnish-modules]
      edge_names:
        description: Names in C(dns_zone) for this edge. They resolve to the nodes when all their edges are down.
        type: list
        elements: str
        default: []
      edge_address:
        description: Public IPv4 address, if not C(ansible_host).
        type: str
        default: ""
      edge_origin_addresses:
        description: Public addresses at which the edge reaches port 443 of the nodes.
        type: list
        elements: str
        default: "{{ trivet_gateway_addresses | default([]) + trivet_balancer_addresses | default([]) }}"
      edge_memory_mib:
        description: Cache memory in MiB, at least 32; uncached responses may use 50% more. A change empties the cache.
        type: int
        default: "{{ ansible_facts['memtotal_mb'] | default(512) * 2 // 5 }}"
      edge_file_paths:
        description: Path prefixes of files to cache, if their headers allow it.
        type: list
        elements: str
        default: [/static/, /media/]
      edge_file_seconds:
        description: Maximum TTL of files in seconds. Replacing a file does not purge it.
        type: int
        default: 3600
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
