---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the GlusterFS configuration and units
  trivet.commerce.files:
    directories: "{{ (__files_server_directories if __files_has_brick else []) + [{'path': '/usr/local/lib/trivet'}] }}"
    files: "{{ (__files_server_files if __files_has_brick else []) + __files_client_files }}"
    links: "{{ (__files_server_links if __files_has_brick else []) + __files_client_links }}"
    pending: "{{ __files_pending }}"
  register: __files_written

- name: Reload systemd for the GlusterFS units
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
