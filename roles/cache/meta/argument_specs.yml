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
      cache_warm_pages:
        description: How many of its most wanted pages each node has made again after a deploy or a purge of all pages; 0 to 5000.
        type: int
        default: 200
      cache_cdn:
        description: The CDN that may keep guests' pages, and gets the purges. It needs C(haproxy_cdn_networks).
        type: str
        choices: ["", fastly, cloudflare]
        default: ""
      cache_cdn_id:
        description: The id of Fastly's service, or of Cloudflare's zone.
        type: str
        default: ""
      cache_cdn_token:
        description: A token of its API that may purge. Keep it in a vault file.
        type: str
        default: ""
      cache_cdn_api:
        description: The address of the API, where it is not the vendor's. Without it a lab sends no purges.
        type: str
        default: ""
      cache_cdn_seconds:
        description: How long the CDN may keep a page; at least 10. A part of a page, such as a menu, may be old there for so long.
        type: int
        default: 300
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
