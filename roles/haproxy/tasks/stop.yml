---
# SPDX-License-Identifier: GPL-3.0-or-later
# HAProxy accepts no new connections and closes open ones after their next response, within haproxy_hard_stop_after_seconds.
# Move the node's gateway addresses away first.
- name: Stop HAProxy gracefully
  trivet.commerce.unit:
    name: haproxy.service
    state: stopped
