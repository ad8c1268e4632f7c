---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start HAProxy
  trivet.commerce.unit:
    name: haproxy.service
    state: started
    enabled: true
