---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the secret of OpenID Connect
  trivet.commerce.files:
    files:
      - {content: "{{ grid_openid_secret }}\n", dest: "{{ __grid_settings }}/openid-secret", mode: "0600"}
  no_log: true

- name: Write the two services of the console
  trivet.commerce.files:
    files:
      - {src: desk.service.j2, dest: /etc/systemd/system/trivet-desk.service}
      - {src: console.service.j2, dest: /etc/systemd/system/trivet-console.service}
    pending:
      - {reload: trivet-console, path: /trivet-(desk|console)\.service$}
  register: __grid_console_files

- name: Have them take what waits
  trivet.commerce.reload:
    services:
      - {name: trivet-console, script: "systemctl daemon-reload && systemctl restart {{ __grid_console_units | join(' ') }}"}

- name: Have them run
  trivet.commerce.unit:
    name: "{{ __grid_console_units }}"
    state: started
    enabled: true
  when: not (ansible_check_mode and __grid_console_files is changed)
