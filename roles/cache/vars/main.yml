---
# SPDX-License-Identifier: GPL-3.0-or-later
__cache_on_edge: "{{ inventory_hostname in groups['trivet_edge'] | default([]) }}"
__cache_cdn_apis: {fastly: "https://api.fastly.com", cloudflare: "https://api.cloudflare.com/client/v4"}
__cache_relay_settings:
  warm_pages: "{{ cache_warm_pages | int }}"
  # A lab uses a real shop's inventory and must not purge that shop's pages.
  cdn: "{{ '' if trivet_lab | default('') and not cache_cdn_api else cache_cdn }}"
  cdn_api: "{{ cache_cdn_api or __cache_cdn_apis.get(cache_cdn, '') }}"
  cdn_id: "{{ cache_cdn_id }}"
  cdn_token: "{{ cache_cdn_token }}"
__cache_units: [varnish.service, trivet-purge.service]
__cache_rules: /etc/varnish/trivet.vcl
__cache_loader: /usr/local/lib/trivet/cache-load-rules
__cache_drop_in: /etc/systemd/system/varnish.service.d/trivet.conf
__cache_relay_unit: /etc/systemd/system/trivet-purge.service
__cache_path_pattern: '/[A-Za-z0-9_./%~-]*\Z'
__cache_parameter_pattern: '[A-Za-z0-9_.-]+[*]?\Z'
__cache_cdn_patterns: {id: '[A-Za-z0-9]+\Z', token: '[!-~]{8,}\Z', api: '(https?://[A-Za-z0-9.:-]+(/[A-Za-z0-9_./-]*)?)?\Z'}
__cache_checks:
  - passes: "{{ 0 <= cache_warm_pages | int <= 5000 }}"
    message: cache_warm_pages must be between 0 and 5000
  - passes: "{{ not cache_cdn or cache_cdn_id | string is match(__cache_cdn_patterns.id) and cache_cdn_token | string is match(__cache_cdn_patterns.token) }}"
    message: cache_cdn needs cache_cdn_id (letters and digits) and cache_cdn_token (at least 8 characters, no spaces)
  - passes: "{{ not cache_cdn or haproxy_cdn_networks | default([]) | length > 0 }}"
    message: cache_cdn needs haproxy_cdn_networks (docs/how-to/cdn.md)
  - passes: "{{ cache_cdn_api is match(__cache_cdn_patterns.api) and cache_cdn_seconds | int >= 10 }}"
    message: cache_cdn_api must be a URL such as https://api.example/v1, and cache_cdn_seconds at least 10
__cache_complaints: "{{ __cache_checks | rejectattr('passes') | map(attribute='message') | list }}"
