---
# SPDX-License-Identifier: GPL-3.0-or-later
# Each environment that lists this machine in trivet_grid installs its own inventory here.
- name: Create an SSH key and read the public key
  trivet.commerce.command:
    script: |
      set -eu
      test -f {{ __grid_key }} || {
        ssh-keygen -q -t ed25519 -N '' -C 'trivet grid {{ inventory_hostname }}' -f {{ __grid_key }}
        echo made >&2
      }
      cat {{ __grid_key }}.pub
  register: __grid_public
  changed_when: "'made' in __grid_public.stderr"
  when: not ansible_check_mode

- name: Authorize the key on the nodes and the other grid machines
  ansible.builtin.lineinfile:
    path: "~{{ hostvars[item].ansible_user | default('root') }}/.ssh/authorized_keys"
    line: from="{{ trivet_address }}",restrict {{ __grid_public.stdout | trim }}
    regexp: ' trivet grid {{ inventory_hostname | regex_escape }}$'
    create: true
    mode: "0600"
  delegate_to: "{{ item }}"
  loop: "{{ __grid_nodes + __grid_members }}"
  when: not ansible_check_mode

- name: Read the host keys of those machines
  trivet.commerce.command:
    argv: [cat, /etc/ssh/ssh_host_ed25519_key.pub]
  delegate_to: "{{ item }}"
  loop: "{{ __grid_nodes + __grid_members }}"
  register: __grid_host_keys
  changed_when: false
  check_mode: false

- name: Read the controller's inventory and vault password
  ansible.builtin.set_fact:
    __grid_inventory: "{{ lookup('trivet.commerce.grid_inventory', __grid_key, __grid_known_hosts ~ '-' ~ trivet_environment) }}"
  no_log: true

- name: Copy the package signing keys and additional vault files
  trivet.commerce.files:
    directories:
      - {path: "{{ __grid_folder }}", mode: "0700"}
      - {path: "{{ __grid_folder }}/group_vars", mode: "0700"}
      - {path: "{{ __grid_folder }}/group_vars/all", mode: "0700"}
    files:
      - {content_base64: "{{ item.value }}", dest: "{{ __grid_folder }}/{{ item.key }}"}
  loop: "{{ __grid_inventory.signing_keys | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  vars:
    __grid_folder: "{{ __grid_settings }}/inventories/{{ __grid_inventory.label }}"

- name: Write the inventory, vault and known hosts
  trivet.commerce.files:
    directories:
      - {path: "{{ __grid_folder }}", mode: "0700"}
      - {path: "{{ __grid_folder }}/group_vars", mode: "0700"}
      - {path: "{{ __grid_folder }}/group_vars/all", mode: "0700"}
    files:
      - {content: "{{ __grid_inventory.text }}", dest: "{{ __grid_folder }}/hosts.json", mode: "0600"}
      - {content: "{{ __grid_inventory.secrets }}", dest: "{{ __grid_folder }}/group_vars/all/secrets.yml", mode: "0600"}
      - {content: "{{ __grid_inventory.password }}\n", dest: "{{ __grid_settings }}/vault-password", mode: "0600"}
      - {content: "{{ __grid_known }}", dest: "{{ __grid_known_hosts }}-{{ trivet_environment }}", mode: "0600"}
  no_log: true
  vars:
    __grid_folder: "{{ __grid_settings }}/inventories/{{ __grid_inventory.label }}"
    __grid_known: |
      {% for answer in __grid_host_keys.results if answer.item in __grid_nodes %}
      {{ hostvars[answer.item].ansible_host }} {{ answer.stdout.split()[:2] | join(' ') }}
      {% endfor %}

- name: Enable or disable backup verification and nightly exports
  trivet.commerce.command:
    script: |
      set -e
      systemctl daemon-reload
      timer() {
        state=$(systemctl is-active "$1" || :)
        if test "$2" = yes; then
          test "$state" = active || { systemctl enable --quiet --now "$1"; echo begun; }
        elif test "$state" = active; then
          systemctl disable --quiet --now "$1"
          echo ended
        fi
      }
      timer trivet-verify@{{ __grid_inventory.label }}.timer {{ __grid_backups | bool | ternary('yes', 'no') }}
      timer trivet-export@{{ __grid_inventory.label }}.timer {{ (__grid_backups | bool and grid_nightly_exports | bool) | ternary('yes', 'no') }}
  register: __grid_timers
  changed_when: __grid_timers.stdout | length > 0
  vars:
    __grid_backups: "{{ lookup('trivet.commerce.contract', 'backup_enabled') }}"
