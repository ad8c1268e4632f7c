---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Configure the DNS watcher if enabled
  ansible.builtin.import_tasks: write_watcher.yml
  when: dns_enabled | bool

- name: Configure gdnsd if the nodes serve the zone
  ansible.builtin.import_tasks: write_server.yml
  when: __dns_serves
