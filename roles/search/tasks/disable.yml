---
# SPDX-License-Identifier: GPL-3.0-or-later
# Used by rollouts. After a resize, the engine would otherwise boot with the old configuration and need a second start.
- name: Disable the search engine until this role starts it again
  trivet.commerce.command:
    cmd: trivet-agent units disable {{ __search_unit }} --owner {{ search_disable_owner }} --expires {{ search_disable_expires_seconds }}
  register: __search_disable
  changed_when: __search_disable is succeeded and (__search_disable.stdout | from_json).changed
