---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop certificate renewal to release the shared volume
  trivet.commerce.unit:
    name: [trivet-acme.timer, trivet-acme.service]
    state: stopped
  when: acme_enabled | bool
