---
# SPDX-License-Identifier: GPL-3.0-or-later
# The caller must run stop afterwards.
- name: Stop HAProxy without waiting
  trivet.commerce.unit:
    name: haproxy.service
    state: stopped
    no_block: true
