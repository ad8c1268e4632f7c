---
# SPDX-License-Identifier: GPL-3.0-or-later
__acme_settings_file: "{{ lookup('trivet.commerce.contract', 'acme_settings_file') }}"
# The grid role also runs this role, for the router of branch environments.
__acme_of_router: "{{ 'trivet_grid' in group_names }}"
__acme_switch: "{{ 'grid_acme' if __acme_of_router else 'acme_enabled' }}"
__acme_renew: >-
  {{ '/usr/local/sbin/trivet grid certificate --json' if __acme_of_router
     else lookup('trivet.commerce.contract', 'agent_program') ~ ' acme renew' }}
__acme_domains: "{{ acme_domains | trivet.commerce.host_names | unique }}"
__acme_by_gdnsd:
  EXEC_PATH: "{{ lookup('trivet.commerce.contract', 'dns_challenge_program') }}"
  EXEC_POLLING_INTERVAL: 1
  EXEC_SEQUENCE_INTERVAL: 1
__acme_settings:
  # A lab uses a real shop's inventory and must not consume that shop's rate limit.
  directory: "{{ '' if trivet_lab | default('') and not acme_ca_certificate else acme_directory }}"
  email: "{{ acme_email }}"
  domains: "{{ __acme_domains }}"
  ca_certificate: "{{ acme_ca_certificate }}"
  dns_provider: "{{ 'exec' if acme_dns_provider == 'gdnsd' else acme_dns_provider }}"
  dns_environment: "{{ __acme_by_gdnsd | combine(acme_dns_environment) if acme_dns_provider == 'gdnsd' else acme_dns_environment }}"
  dns_resolvers: "{{ acme_dns_resolvers }}"
  dns_wait: "{{ acme_dns_wait | bool }}"
  account_key: "{{ '' if __acme_of_router else (trivet_secrets.acme_secret | trivet.commerce.acme_account).key }}"

__acme_patterns:
  email: '[\w.+-]+@[A-Za-z0-9.-]+\Z'
  domain: '(\*\.)?[a-z0-9-]+(\.[a-z0-9-]+)+\Z'
  directory: 'https://[A-Za-z0-9][A-Za-z0-9.:-]*/\S*\Z'
  variable: '[A-Za-z_][A-Za-z0-9_]*\Z'
__acme_checks:
  - passes: "{{ acme_email is match(__acme_patterns.email) }}"
    message: acme_email must be an email address
  - passes: "{{ acme_directory is match(__acme_patterns.directory) }}"
    message: acme_directory must be an https:// URL
  - passes: "{{ acme_ca_certificate == '' or '-----BEGIN CERTIFICATE-----' in acme_ca_certificate }}"
    message: acme_ca_certificate must be PEM content, not a file name
  - passes: >-
      {{ acme_dns_resolvers is not string and acme_dns_environment is mapping
         and acme_dns_environment | reject('match', __acme_patterns.variable) | list == [] }}
    message: acme_dns_resolvers must be a list, and acme_dns_environment a mapping of environment variables
  - passes: "{{ acme_dns_provider != 'hetzner' }}"
    message: Debian's lego supports only Hetzner's old DNS API; set acme_dns_provider to exec and provide a script
__acme_checks_of_nodes:
  - passes: "{{ 0 < __acme_domains | length <= 100 and __acme_domains | reject('match', __acme_patterns.domain) | list == [] }}"
    message: acme_domains must be a list of 1 to 100 host names
  - passes: "{{ acme_dns_provider != '' or '*' not in __acme_domains | join }}"
    message: a wildcard needs acme_dns_provider; or list the names in acme_domains
  - passes: "{{ acme_dns_provider != 'gdnsd' or query('trivet.commerce.contract', 'dns_enabled', 'dns_publisher') == [true, 'gdnsd'] }}"
    message: acme_dns_provider gdnsd needs dns_enabled, with dns_publisher gdnsd
  - passes: "{{ haproxy_certificate | default('') == '' }}"
    message: remove haproxy_certificate; the installed certificate stays in use until the first order succeeds
  - passes: "{{ trivet_secrets.acme_secret | default('') | length >= 16 }}"
    message: trivet_secrets.acme_secret must have at least 16 characters; trivet converge generates it
__acme_checks_of_router:
  - passes: "{{ acme_dns_provider not in ['', 'gdnsd'] }}"
    message: >-
      branch environments share a wildcard certificate, which needs a DNS challenge: set acme_dns_provider to a lego provider
      (not gdnsd), in group_vars/trivet_grid.yml if the nodes use a different one
  - passes: >-
      {{ __acme_domains | last is match(__acme_patterns.domain)
         and (acme_ca_certificate != '' or __acme_domains | last is not search('[.]internal$')) }}
    message: set grid_domain to a domain that you own, such as integration.shop.example
__acme_complaints: >-
  {{ (__acme_checks + (__acme_checks_of_router if __acme_of_router else __acme_checks_of_nodes))
     | rejectattr('passes') | map(attribute='message') | list }}
