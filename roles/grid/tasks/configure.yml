---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the Git account, hooks and grid settings
  trivet.commerce.files:
    directories: "{{ __grid_directories }}"
    files: "{{ __grid_files }}"
    pending:
      - {path: ^/etc/sysusers.d/, reload: systemd-sysusers}
      - {path: ^/etc/ssh/, reload: ssh}

- name: Apply pending changes to users and SSH
  trivet.commerce.reload:
    services:
      - {name: systemd-sysusers, script: systemd-sysusers /etc/sysusers.d/trivet-grid.conf}
      - {name: ssh, script: systemctl reload ssh.service}

- name: Set up the router for branch environments
  ansible.builtin.include_tasks: router.yml
  when: __grid_has_router

- name: Create the Git repositories
  trivet.commerce.files:
    directories: >-
      {{ [{'path': __grid_repository, 'owner': __grid_account, 'group': __grid_account, 'mode': '0750'}]
         + (__grid_repository_folders | map('regex_replace', '^', __grid_repository ~ '/')
            | map('community.general.dict_kv', 'path') | map('combine', {'owner': __grid_account, 'group': __grid_account, 'mode': '0750'}) | list) }}
    files:
      - {src: config.j2, dest: "{{ __grid_repository }}/config"}
      - {content: "ref: refs/heads/{{ __grid_projects.projects[__grid_name].branches.keys() | first }}\n", dest: "{{ __grid_repository }}/HEAD"}
  vars:
    __grid_repository: "{{ __grid_root }}/git/{{ __grid_name }}.git"
  loop: "{{ __grid_projects.projects.keys() | list }}"
  loop_control:
    loop_var: __grid_name

- name: Set up webhooks for external repositories
  ansible.builtin.include_tasks: webhook.yml
  when: __grid_followed | length > 0
