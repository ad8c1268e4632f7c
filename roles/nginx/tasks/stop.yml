---
# SPDX-License-Identifier: GPL-3.0-or-later
# The unit's drop-in sends SIGQUIT, so running requests finish first.
- name: Stop nginx gracefully
  trivet.commerce.unit:
    name: nginx.service
    state: stopped
