---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run a Varnish page cache on each node
    description:
      - Varnish runs between two HAProxy passes. A relay sends each purge to every node.
      - Does nothing unless C(cache_enabled) is true.
    options: &options
      cache_enabled:
        description: Enable the page cache. Set it for all nodes.
        type: bool
        default: false
      cache_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [varnish, varnish-modules]
      cache_memory_mib:
        description: MiB per node for compressed pages; uncached responses may use 50% more. Changes need a rollout.
        type: int
        default: "{{ trivet_sizing.cache_memory_mib }}"
      cache_warm_pages:
        description: Most requested pages that each node warms after a deploy or full purge, 0 to 5000.
        type: int
        default: 200
      cache_cdn:
        description: CDN that caches guest pages and receives purges. Needs C(haproxy_cdn_networks).
        type: str
        choices: ["", fastly, cloudflare]
        default: ""
      cache_cdn_id:
        description: Fastly service ID or Cloudflare zone ID.
        type: str
        default: ""
      cache_cdn_token:
        description: API token with purge permission. Keep it in the vault.
        type: str
        default: ""
      cache_cdn_api:
        description: Custom API URL. A lab sends no purges without it.
        type: str
        default: ""
      cache_cdn_seconds:
        description: CDN page TTL in seconds, at least 10. Fragments such as menus may be stale for this long.
        type: int
        default: 300
      cache_stale_seconds:
        description: Seconds that a purged or expired page may be served if rendering fails, at least 60.
        type: int
        default: 259200
      cache_uncached_paths:
        description: A path that contains one of these strings is never cached.
        type: list
        elements: str
        default: [/checkout/, /customer/]
      cache_ignored_parameters:
        description: Query parameters to strip before the cache and the application. A trailing C(*) is a wildcard.
        type: list
        elements: str
        default: [utm_*, gclid, gclsrc, gbraid, wbraid, dclid, gad_*, srsltid, _ga, _gl, fbclid, msclkid, ttclid, mc_cid, mc_eid, _kx]
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
