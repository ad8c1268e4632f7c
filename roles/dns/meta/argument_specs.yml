---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Publish only healthy addresses in DNS
    description:
      - Does nothing unless C(dns_enabled) is true.
    options: &options
      dns_enabled:
        description: Enable DNS publishing.
        type: bool
        default: false
      dns_publisher:
        description: V(gdnsd) runs a name server on each node; the others update a provider's zone.
        type: str
        choices: [gdnsd, rfc2136, command]
        default: gdnsd
      dns_packages:
        description: Packages to install, including any for O(dns_command).
        type: list
        elements: str
        default: "{{ {'gdnsd': ['gdnsd'], 'rfc2136': ['bind9-dnsutils']}.get(dns_publisher, []) }}"
      dns_zone:
        description: Zone delegated to the nodes or hosted by the provider.
        type: str
        default: ""
      dns_names:
        description: Fully qualified names or wildcards, at most 50. A provider's A records are replaced; gdnsd always adds the zone apex.
        type: list
        elements: str
        default: []
      dns_ttl_seconds:
        description: Record TTL in seconds, 5 to 3600.
        type: int
        default: 30
      dns_further_addresses:
        description: Up to 16 IPv4 addresses of other machines, each published while it accepts TLS on port 443.
        type: list
        elements: str
        default: []
      dns_update_server:
        description: Server for RFC 2136 updates.
        type: str
        default: ""
      dns_update_port:
        description: TCP port of the update server.
        type: int
        default: 53
      dns_key_name:
        description: TSIG key name.
        type: str
        default: ""
      dns_key_algorithm:
        description: TSIG algorithm.
        type: str
        choices: [hmac-md5, hmac-sha1, hmac-sha224, hmac-sha256, hmac-sha384, hmac-sha512]
        default: hmac-sha256
      dns_key_secret:
        description: TSIG secret in base64. Keep it in the vault.
        type: str
        no_log: true
        default: ""
      dns_command:
        description: Script for C(sh -e) that reads the addresses as JSON from stdin and updates the provider.
        type: str
        default: ""
      dns_command_environment:
        description: Environment variables of the script. Keep them in the vault.
        type: dict
        no_log: true
        default: {}
      dns_write_from_lab:
        description: Let a lab update the provider. Give the lab its own zone first.
        type: bool
        default: false
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
