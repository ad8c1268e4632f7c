---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the OpenID Connect secret
  trivet.commerce.files:
    files:
      - {content: "{{ grid_openid_secret }}\n", dest: "{{ __grid_settings }}/openid-secret", mode: "0600"}
  no_log: true

- name: Write the console units
  trivet.commerce.files:
    files:
      - {src: desk.service.j2, dest: /etc/systemd/system/trivet-desk.service}
      - {src: console.service.j2, dest: /etc/systemd/system/trivet-console.service}
    pending:
      - {reload: trivet-console, path: /trivet-(desk|console)\.service$}
  register: __grid_console_files

- name: Apply pending changes to the console
  trivet.commerce.reload:
    services:
      - {name: trivet-console, script: "systemctl daemon-reload && systemctl restart {{ __grid_console_units | join(' ') }}"}

- name: Start the console
  trivet.commerce.unit:
    name: "{{ __grid_console_units }}"
    state: started
    enabled: true
  when: not (ansible_check_mode and __grid_console_files is changed)
