---
# SPDX-License-Identifier: GPL-3.0-or-later
# The base role validates the rest of trivet_application.
- name: Validate the nginx settings
  ansible.builtin.assert:
    quiet: true
    that:
      - (trivet_application | default({})).entry_points | default([]) | length > 0
      - nginx_worker_connections | int > 0
    fail_msg: trivet_application.entry_points must not be empty (docs/reference/application.md), and nginx_worker_connections must be positive
