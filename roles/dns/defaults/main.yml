---
# SPDX-License-Identifier: GPL-3.0-or-later
dns_enabled: "{{ lookup('trivet.commerce.contract', 'dns_enabled') }}"
dns_publisher: "{{ lookup('trivet.commerce.contract', 'dns_publisher') }}"
dns_packages: "{{ {'gdnsd': ['gdnsd'], 'rfc2136': ['bind9-dnsutils']}.get(dns_publisher, []) }}"
dns_zone: ""
dns_names: []
dns_ttl_seconds: 30
dns_further_addresses: []
dns_update_server: ""
dns_update_port: 53
dns_key_name: ""
dns_key_algorithm: hmac-sha256
dns_key_secret: ""
dns_command: ""
dns_command_environment: {}
dns_write_from_lab: false
