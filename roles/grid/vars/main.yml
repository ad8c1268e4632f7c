---
# SPDX-License-Identifier: GPL-3.0-or-later
__grid_projects: "{{ lookup('trivet.commerce.grid_projects', trivet_projects | default({})) }}"
__grid_root: /srv/trivet
__grid_library: /usr/local/lib/trivet
__grid_settings: /etc/trivet
__grid_account: git
__grid_key: /etc/trivet/ssh/id_ed25519
__grid_known_hosts: /etc/trivet/ssh/known_hosts
__grid_program: /opt/trivet
__grid_nodes: "{{ groups['trivet_nodes'] + groups['trivet_web'] | default([]) }}"
__grid_first: "{{ groups['trivet_grid'][0] }}"
# Additional machines, which run branch environments.
__grid_members: "{{ groups['trivet_grid'][1:] }}"
__grid_members_known: /etc/trivet/ssh/known_hosts.members
__grid_incus_port: 8443
__grid_router: /etc/trivet/router
__grid_webhook: /etc/trivet/webhook
__grid_console_account: trivet-console
__grid_console_units: [trivet-desk.service, trivet-console.service]
__grid_console_host: console.{{ grid_domain }}
__grid_console_address: https://{{ __grid_console_host }}:{{ __grid_contract.gateway_https_port }}
__grid_desk_socket: /run/trivet-desk/socket
__grid_login_name: trivet
__grid_contract: "{{ lookup('trivet.commerce.contract') }}"
__grid_integration: "{{ __grid_projects.projects.values() | selectattr('integration') | list | length > 0 }}"
__grid_has_branches: "{{ __grid_integration or __grid_projects.projects.values() | selectattr('previews', 'defined') | list | length > 0 }}"
__grid_followed: "{{ __grid_projects.projects | dict2items | selectattr('value.origin') | map(attribute='key') | list }}"
__grid_has_router: "{{ __grid_has_branches or grid_console | bool or __grid_followed | length > 0 }}"
__grid_orders: "{{ grid_acme | bool and __grid_has_router }}"
__grid_certified: ["*.{{ grid_domain }}", "{{ grid_domain }}"]
__grid_directories:
  - {path: /etc/sysusers.d}
  - {path: "{{ __grid_library }}"}
  - {path: "{{ __grid_library }}/hooks"}
  - {path: "{{ __grid_settings }}"}
  - {path: "{{ __grid_settings }}/ssh", mode: "0700"}
  - {path: "{{ __grid_settings }}/inventories", mode: "0700"}
  - {path: "{{ __grid_program }}"}
  - {path: "{{ __grid_root }}"}
  - {path: "{{ __grid_root }}/activities", mode: "0700"}
  - {path: "{{ __grid_root }}/state", mode: "0700"}
  - {path: "{{ __grid_root }}/git"}

__grid_files:
  - {src: sysusers.conf.j2, dest: /etc/sysusers.d/trivet-grid.conf}
  - {src: git-command.j2, dest: "{{ __grid_library }}/git-command", mode: "0755"}
  - {src: trivet.j2, dest: /usr/local/sbin/trivet, mode: "0755"}
  - {src: receive.j2, dest: "{{ __grid_library }}/receive", mode: "0755"}
  - {src: act.j2, dest: "{{ __grid_library }}/act", mode: "0755"}
  - {src: pre-receive.j2, dest: "{{ __grid_library }}/hooks/pre-receive", mode: "0755"}
  - {src: sudoers.j2, dest: /etc/sudoers.d/trivet-grid, mode: "0440", validate: visudo -cf %s}
  - {src: sshd.conf.j2, dest: /etc/ssh/sshd_config.d/trivet-grid.conf, validate: sshd -t -f %s}
  - {src: verify.service.j2, dest: /etc/systemd/system/trivet-verify@.service}
  - {src: verify.timer.j2, dest: /etc/systemd/system/trivet-verify@.timer}
  - {src: export.service.j2, dest: /etc/systemd/system/trivet-export@.service}
  - {src: export.timer.j2, dest: /etc/systemd/system/trivet-export@.timer}
  - {src: replicate.service.j2, dest: /etc/systemd/system/trivet-replicate.service}
  - {src: replicate.timer.j2, dest: /etc/systemd/system/trivet-replicate.timer}
  - {src: authorized_keys.j2, dest: "{{ __grid_settings }}/git-keys"}
  - {content: "{{ __grid_settings_file | to_nice_json(sort_keys=true) }}\n", dest: "{{ __grid_settings }}/projects.json"}
# Contains no keys, because the git account can read it.
__grid_settings_file:
  queue_seconds: "{{ grid_queue_seconds | int }}"
  domain: "{{ grid_domain }}"
  console: "{{ __grid_console_address if grid_console | bool else '' }}"
  approval: "{{ grid_console_approval | bool }}"
  openid:
    issuer: "{{ grid_openid_issuer }}"
    client: "{{ grid_openid_client | string }}"
    scope: "{{ grid_openid_scope }}"
    groups: "{{ grid_openid_groups }}"
  machines:
    first: "{{ __grid_first }}"
    addresses: "{{ dict(groups['trivet_grid'] | zip(groups['trivet_grid'] | map('extract', hostvars, 'trivet_address'))) }}"
    ssh: "-i {{ __grid_key }} -o UserKnownHostsFile={{ __grid_members_known }} -o StrictHostKeyChecking=yes"
  projects: "{{ __grid_projects.projects }}"

__grid_repository_folders: [objects, objects/info, objects/pack, refs, refs/heads, refs/tags, info]
