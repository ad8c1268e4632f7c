---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop the renewal, which would keep the shared volume busy
  trivet.commerce.unit:
    name: [trivet-acme.timer, trivet-acme.service]
    state: stopped
  when: acme_enabled | bool
