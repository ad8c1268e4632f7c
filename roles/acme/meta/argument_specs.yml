---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: A certificate by ACME, renewed by any node and shown by all
    description:
      - Only where C(acme_enabled) is true; elsewhere every verb does nothing.
    options: &options
      acme_enabled:
        description: Whether the nodes order and renew their certificate. By this you accept the terms of the authority.
        type: bool
        default: false
      acme_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [lego]
      acme_email:
        description: Your address, for the account at the authority.
        type: str
        default: ""
      acme_domains:
        description: Names of the certificate, at most 100. A wildcard needs O(acme_dns_provider).
        type: list
        elements: str
        default: "{{ trivet_domains }}"
      acme_directory:
        description: Address of the authority's directory.
        type: str
        default: https://acme-v02.api.letsencrypt.org/directory
      acme_ca_certificate:
        description: PEM by which an authority of your own is known. Without it a lab orders nothing.
        type: str
        default: ""
      acme_dns_provider:
        description: A provider of C(lego dnshelp), to prove the names by DNS; or V(gdnsd), the nodes' own. Empty means by HTTP on port 80.
        type: str
        default: ""
      acme_dns_environment:
        description: The variables of that provider, such as its token. Keep them in a vault file.
        type: dict
        no_log: true
        default: {}
      acme_dns_resolvers:
        description: Name servers that know the public zone, where those of the nodes do not.
        type: list
        elements: str
        default: []
      acme_dns_wait:
        description: Whether to wait until every name server of the zone has the proof. Turn it off where the nodes cannot reach these.
        type: bool
        default: true
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
