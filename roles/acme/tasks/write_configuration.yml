---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the ACME settings and units
  trivet.commerce.files:
    files:
      - {content: "{{ __acme_settings | to_nice_json }}\n", dest: "{{ __acme_settings_file }}", mode: "0600"}
      - {src: trivet-acme.service.j2, dest: /etc/systemd/system/trivet-acme.service}
      - {src: trivet-acme.timer.j2, dest: /etc/systemd/system/trivet-acme.timer}
    pending: [{reload: trivet-acme, path: ^/etc/systemd/}]
  no_log: true

- name: Reload systemd for the renewal units
  trivet.commerce.reload:
    services: [{name: trivet-acme, script: systemctl daemon-reload}]
