---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the DNS watcher's settings and unit
  trivet.commerce.files:
    files:
      - {content: "{{ __dns_settings | to_nice_json }}\n", dest: "{{ __dns_settings_file }}", mode: "0600"}
      - {src: trivet-dns.service.j2, dest: "{{ __dns_watcher_unit }}"}
    pending:
      - {reload: trivet-dns-unit, path: ^/etc/systemd/}
      - {reload: trivet-dns}
  no_log: true

- name: Apply pending changes to the DNS watcher
  trivet.commerce.reload:
    services:
      - {name: trivet-dns-unit, script: systemctl daemon-reload}
      - name: trivet-dns
        verb: restart
        files: "{{ query('trivet.commerce.contract', 'agent_archive', 'node_file') }}"
