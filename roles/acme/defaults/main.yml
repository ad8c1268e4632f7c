---
# SPDX-License-Identifier: GPL-3.0-or-later
acme_enabled: "{{ lookup('trivet.commerce.contract', 'acme_enabled') }}"
acme_packages: [lego]
acme_email: ""
acme_domains: "{{ trivet_domains }}"
acme_directory: https://acme-v02.api.letsencrypt.org/directory
acme_ca_certificate: ""
acme_dns_provider: ""
acme_dns_environment: {}
acme_dns_resolvers: []
acme_dns_wait: true
