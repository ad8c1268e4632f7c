---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: The shop's names, with only those addresses that answer
    description:
      - Only where C(dns_enabled) is true; elsewhere every verb does nothing.
    options: &options
      dns_enabled:
        description: Whether the nodes keep the addresses that answer in the DNS.
        type: bool
        default: false
      dns_publisher:
        description: V(gdnsd) is a name server on each node. V(rfc2136) and V(command) write to the zone of a provider.
        type: str
        choices: [gdnsd, rfc2136, command]
        default: gdnsd
      dns_packages:
        description: Packages to install. Add those that O(dns_command) needs.
        type: list
        elements: str
        default: "{{ {'gdnsd': ['gdnsd'], 'rfc2136': ['bind9-dnsutils']}.get(dns_publisher, []) }}"
      dns_zone:
        description: The zone that is delegated to the nodes, or the provider's.
        type: str
        default: ""
      dns_names:
        description:
          - Whole names in the zone that get the addresses, at most 50; wildcards too.
          - At a provider their A records are replaced. With gdnsd the zone's own name always has the addresses.
        type: list
        elements: str
        default: []
      dns_ttl_seconds:
        description: How long a resolver may keep an answer, from 5 to 3600.
        type: int
        default: 30
      dns_further_addresses:
        description: IPv4 addresses of other machines that serve the shop, at most 16. Each is answered while it speaks TLS on port 443.
        type: list
        elements: str
        default: []
      dns_update_server:
        description: Name or address of the server that takes updates by RFC 2136.
        type: str
        default: ""
      dns_update_port:
        description: Its TCP port.
        type: int
        default: 53
      dns_key_name:
        description: Name of the TSIG key.
        type: str
        default: ""
      dns_key_algorithm:
        description: Its algorithm.
        type: str
        choices: [hmac-md5, hmac-sha1, hmac-sha224, hmac-sha256, hmac-sha384, hmac-sha512]
        default: hmac-sha256
      dns_key_secret:
        description: Its secret, in base64. Keep it in a vault file.
        type: str
        no_log: true
        default: ""
      dns_command:
        description: A script for C(sh -e) that reads the wanted addresses as JSON from standard input, and gives them to your provider.
        type: str
        default: ""
      dns_command_environment:
        description: Its variables, such as a token. Keep them in a vault file.
        type: dict
        no_log: true
        default: {}
      dns_write_from_lab:
        description: Whether a lab writes to the provider. It has the inventory of a real shop, so give it a zone of its own first.
        type: bool
        default: false
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
