---
# SPDX-License-Identifier: GPL-3.0-or-later
# Runs on the first node during `trivet grow`.
- name: Write the configuration for three nodes
  ansible.builtin.include_tasks: configure.yml

- name: Restart the engine if it uses single-node discovery
  trivet.commerce.command:
    script: |
      set -e
      settings=$({{ __search_curl }} '{{ __search_url }}/_nodes/_local/settings?filter_path=nodes.*.settings.discovery')
      case $settings in *single-node*) systemctl daemon-reload && systemctl restart {{ __search_unit }} && echo restarted ;; esac
  register: __search_restarted
  changed_when: __search_restarted.stdout == 'restarted'
