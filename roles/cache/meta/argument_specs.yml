---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: A page cache, one Varnish on each node
    description:
      - Varnish between two passes of HAProxy, and a relay that brings each purge to every node.
      - Only where C(cache_enabled) is true; elsewhere every verb does nothing.
    options: &options
      cache_enabled:
        description: Whether the environment has a page cache. Set it in the inventory, for all nodes alike.
        type: bool
        default: false
      cache_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [varnish, varnish-modules]
      cache_memory_mib:
        description: Memory of each node for compressed pages. Answers that pass through may take half as much again. A change waits for a rotation.
        type: int
        default: "{{ trivet_sizing.cache_memory_mib }}"
      cache_stale_seconds:
        description: How long a purged or expired page may stand in for one that cannot be made; at least 60.
        type: int
        default: 259200
      cache_uncached_paths:
        description: Beginnings of paths whose pages are never kept, whatever the application says.
        type: list
        elements: str
        default: [/checkout/, /customer/]
      cache_ignored_parameters:
        description: Parameters of a query that make no other page. The application does not get them. A C(*) at the end stands for any rest.
        type: list
        elements: str
        default: [utm_*, gclid, gclsrc, gbraid, wbraid, dclid, gad_*, srsltid, _ga, _gl, fbclid, msclkid, ttclid, mc_cid, mc_eid, _kx]
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
