---
# SPDX-License-Identifier: GPL-3.0-or-later
__acme_settings_file: "{{ lookup('trivet.commerce.contract', 'acme_settings_file') }}"
# Role grid runs this one for the router of branch environments.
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
  # A lab has the inventory of a real shop, and must not use up that one's orders.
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
    message: set acme_email to your address
  - passes: "{{ acme_directory is match(__acme_patterns.directory) }}"
    message: acme_directory takes an address with https://
  - passes: "{{ acme_ca_certificate == '' or '-----BEGIN CERTIFICATE-----' in acme_ca_certificate }}"
    message: acme_ca_certificate takes PEM, not the name of a file
  - passes: >-
      {{ acme_dns_resolvers is not string and acme_dns_environment is mapping
         and acme_dns_environment | reject('match', __acme_patterns.variable) | list == [] }}
    message: acme_dns_resolvers takes a list, and acme_dns_environment variables by their names
  - passes: "{{ acme_dns_provider != 'hetzner' }}"
    message: Debian's lego knows only Hetzner's former DNS API; set acme_dns_provider to exec, with a script
__acme_checks_of_nodes:
  - passes: "{{ 0 < __acme_domains | length <= 100 and __acme_domains | reject('match', __acme_patterns.domain) | list == [] }}"
    message: acme_domains takes a list of 1 to 100 host names
  - passes: "{{ acme_dns_provider != '' or '*' not in __acme_domains | join }}"
    message: a wildcard needs acme_dns_provider; or list the names in acme_domains
  - passes: "{{ acme_dns_provider != 'gdnsd' or query('trivet.commerce.contract', 'dns_enabled', 'dns_publisher') == [true, 'gdnsd'] }}"
    message: acme_dns_provider gdnsd needs dns_enabled, with dns_publisher gdnsd
  - passes: "{{ haproxy_certificate | default('') == '' }}"
    message: remove haproxy_certificate, which serves until the first order has succeeded
  - passes: "{{ trivet_secrets.acme_secret | default('') | length >= 16 }}"
    message: trivet_secrets.acme_secret needs 16 characters or more; trivet converge generates it
__acme_checks_of_router:
  - passes: "{{ acme_dns_provider not in ['', 'gdnsd'] }}"
    message: >-
      branches share a wildcard, which only DNS can prove: set acme_dns_provider to a provider of lego (not gdnsd),
      in group_vars/trivet_grid.yml if the nodes are to keep theirs
  - passes: >-
      {{ __acme_domains | last is match(__acme_patterns.domain)
         and (acme_ca_certificate != '' or __acme_domains | last is not search('[.]internal$')) }}
    message: set grid_domain to a domain of yours, such as integration.shop.example
__acme_complaints: >-
  {{ (__acme_checks + (__acme_checks_of_router if __acme_of_router else __acme_checks_of_nodes))
     | rejectattr('passes') | map(attribute='message') | list }}
