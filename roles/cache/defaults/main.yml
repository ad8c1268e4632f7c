---
# SPDX-License-Identifier: GPL-3.0-or-later
cache_enabled: "{{ lookup('trivet.commerce.contract', 'cache_enabled') }}"
cache_packages: [varnish, varnish-modules]
cache_memory_mib: "{{ trivet_sizing.cache_memory_mib }}"
cache_warm_pages: 200
cache_cdn: ""
cache_cdn_id: ""
cache_cdn_token: ""
cache_cdn_api: ""
cache_cdn_seconds: 300
cache_stale_seconds: 259200
cache_uncached_paths: [/checkout/, /customer/]
cache_ignored_parameters: [utm_*, gclid, gclsrc, gbraid, wbraid, dclid, gad_*, srsltid, _ga, _gl, fbclid, msclkid, ttclid, mc_cid, mc_eid, _kx]
