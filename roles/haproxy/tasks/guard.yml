---
# SPDX-License-Identifier: GPL-3.0-or-later
# For nodes and edges. HAProxy's configuration is invalid without the maps.
- name: Write the guard's maps and its service
  trivet.commerce.files:
    directories:
      - {path: "{{ __haproxy_guard_directory }}", mode: "0700"}
    files: "{{ [__haproxy_guard_maps, __haproxy_guard_unit] | flatten }}"
    pending: [{reload: trivet-guard, path: \.service$}]
  vars:
    __haproxy_guard_directory: "{{ lookup('trivet.commerce.contract', 'guard_directory') }}"
    __haproxy_guard_maps: >-
      {{ [__haproxy_guard_directory] | product(lookup('trivet.commerce.contract', 'guard_maps').split()) | map('join', '/')
         | map('regex_replace', '$', '.map') | map('community.general.dict_kv', 'dest')
         | map('combine', {'content': '# No rules yet.', 'mode': '0600', 'force': false}) | list }}
    __haproxy_guard_unit: {src: ../../haproxy/templates/trivet-guard.service.j2, dest: /etc/systemd/system/trivet-guard.service}
  register: __haproxy_guard
