---
# SPDX-License-Identifier: GPL-3.0-or-later
__cache_units: [varnish.service, trivet-purge.service]
__cache_rules: /etc/varnish/trivet.vcl
__cache_loader: /usr/local/lib/trivet/cache-load-rules
__cache_drop_in: /etc/systemd/system/varnish.service.d/trivet.conf
__cache_relay_unit: /etc/systemd/system/trivet-purge.service
__cache_path_pattern: '/[A-Za-z0-9_./%~-]*\Z'
__cache_parameter_pattern: '[A-Za-z0-9_.-]+[*]?\Z'
