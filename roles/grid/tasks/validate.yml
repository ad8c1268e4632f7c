---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the projects and the group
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
      The group trivet_grid takes machines that are no nodes, grid_largest_push_mib and grid_queue_seconds take 1 and more,
      grid_idle_minutes, grid_cron_minutes and grid_replicate_hours take 0 and more, and grid_domain takes a domain
    quiet: true

- name: Check the settings of the console
  ansible.builtin.assert:
    that:
      - 1024 <= grid_console_port | int <= 65535
      - grid_console_port | int not in [grid_waker_port | int, grid_webhook_port | int]
      - grid_console_networks | length > 0
      - grid_console_networks | reject('match', '(' ~ __grid_byte ~ '[.]){3}' ~ __grid_byte ~ '(/([12]?[0-9]|3[0-2]))?$') | list | length == 0
    fail_msg: grid_console_port takes a port of its own from 1024 on, and grid_console_networks a list of networks such as 192.0.2.0/24
    quiet: true
  vars:
    __grid_byte: (25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])
  when: grid_console | bool

- name: Check the settings of OpenID Connect
  ansible.builtin.assert:
    that:
      - grid_openid_issuer is match('https://[^ ]+$')
      - grid_openid_client != '' and grid_openid_secret != ''
      - grid_openid_groups | length > 0 and grid_openid_groups.values() | reject('mapping') | list | length == 0
      - __grid_given | map(attribute='key') | list is subset(__grid_projects.projects | list)
      - __grid_given | map(attribute='value') | list is subset(__grid_projects.roles)
    fail_msg: >-
      grid_openid_issuer takes an address with https, grid_openid_client and grid_openid_secret are needed, and grid_openid_groups
      takes for each group a role ({{ __grid_projects.roles | join(', ') }}) by project of trivet_projects
    quiet: true
  vars:
    __grid_given: "{{ grid_openid_groups.values() | map('dict2items') | flatten }}"
  when: grid_openid_issuer != ''

- name: Check the settings of the router's certificate
  ansible.builtin.include_role:
    name: trivet.commerce.acme
    tasks_from: validate
  vars:
    acme_enabled: true
    acme_domains: "{{ __grid_certified }}"
  when: __grid_orders and inventory_hostname == __grid_first
