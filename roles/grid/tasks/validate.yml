---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the grid group, projects and limits
  ansible.builtin.assert:
    that:
      - inventory_hostname not in groups['trivet_nodes'] + groups['trivet_web'] | default([])
      - __grid_projects is mapping
      - grid_largest_push_mib | int >= 1
      - grid_queue_seconds | int >= 1
      - grid_idle_minutes | int >= 0
      - grid_cron_minutes | int >= 0
      - grid_replicate_hours | int >= 0
      - grid_domain is match('^[a-z0-9][a-z0-9.-]*[a-z0-9]$')
    fail_msg: >-
      machines in the group trivet_grid must not be nodes; grid_largest_push_mib and grid_queue_seconds must be at least 1,
      grid_idle_minutes, grid_cron_minutes and grid_replicate_hours at least 0, and grid_domain a valid domain
    quiet: true

- name: Validate the console settings
  ansible.builtin.assert:
    that:
      - 1024 <= grid_console_port | int <= 65535
      - grid_console_port | int not in [grid_waker_port | int, grid_webhook_port | int]
      - grid_console_networks | length > 0
      - grid_console_networks | reject('match', '(' ~ __grid_byte ~ '[.]){3}' ~ __grid_byte ~ '(/([12]?[0-9]|3[0-2]))?$') | list | length == 0
    fail_msg: grid_console_port must be an unused port from 1024 to 65535, and grid_console_networks a list of networks such as 192.0.2.0/24
    quiet: true
  vars:
    __grid_byte: (25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])
  when: grid_console | bool

- name: Validate the OpenID Connect settings
  ansible.builtin.assert:
    that:
      - grid_openid_issuer is match('https://[^ ]+$')
      - grid_openid_client != '' and grid_openid_secret != ''
      - grid_openid_groups | length > 0 and grid_openid_groups.values() | reject('mapping') | list | length == 0
      - __grid_given | map(attribute='key') | list is subset(__grid_projects.projects | list)
      - __grid_given | map(attribute='value') | list is subset(__grid_projects.roles)
    fail_msg: >-
      grid_openid_issuer must be an https:// URL, grid_openid_client and grid_openid_secret are required, and grid_openid_groups
      must map each group to a role ({{ __grid_projects.roles | join(', ') }}) per project in trivet_projects
    quiet: true
  vars:
    __grid_given: "{{ grid_openid_groups.values() | map('dict2items') | flatten }}"
  when: grid_openid_issuer != ''

- name: Validate the router's certificate settings
  ansible.builtin.include_role:
    name: trivet.commerce.acme
    tasks_from: validate
  vars:
    acme_enabled: true
    acme_domains: "{{ __grid_certified }}"
  when: __grid_orders and inventory_hostname == __grid_first
