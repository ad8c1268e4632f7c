---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Order and renew the TLS certificate with ACME
    description:
      - Does nothing unless C(acme_enabled) is true.
    options: &options
      acme_enabled:
        description: Order and renew the certificate. Enabling this accepts the CA's terms.
        type: bool
        default: false
      acme_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [lego]
      acme_email:
        description: Contact address of the ACME account.
        type: str
        default: ""
      acme_domains:
        description: Certificate names, at most 100. Wildcards need O(acme_dns_provider).
        type: list
        elements: str
        default: "{{ trivet_domains }}"
      acme_directory:
        description: URL of the ACME directory.
        type: str
        default: https://acme-v02.api.letsencrypt.org/directory
      acme_ca_certificate:
        description: PEM certificate of a private CA. A lab orders nothing without it.
        type: str
        default: ""
      acme_dns_provider:
        description: Provider for DNS challenges, from C(lego dnshelp), or V(gdnsd) for the nodes. Empty uses HTTP on port 80.
        type: str
        default: ""
      acme_dns_environment:
        description: Environment variables of the DNS provider. Keep them in the vault.
        type: dict
        no_log: true
        default: {}
      acme_dns_resolvers:
        description: Resolvers for the public zone, if the nodes' own cannot resolve it.
        type: list
        elements: str
        default: []
      acme_dns_wait:
        description: Wait for the challenge on all authoritative name servers. Disable if the nodes cannot reach them.
        type: bool
        default: true
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
