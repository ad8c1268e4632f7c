---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the metrics settings
  ansible.builtin.assert:
    that:
      - metrics_keep_days | int >= 1
      - metrics_slow_request_seconds | float > 0
      - metrics_muted_alerts is not string and metrics_muted_alerts is subset(__metrics_rules)
    fail_msg: >-
      metrics_keep_days must be at least 1, metrics_slow_request_seconds greater than 0, and metrics_muted_alerts a list with
      values from {{ __metrics_rules | join(', ') }}
    quiet: true
  when: metrics_enabled | bool

- name: Validate the OTLP settings
  ansible.builtin.assert:
    that:
      - metrics_otlp_url is match('(https?://[A-Za-z0-9][A-Za-z0-9.:-]*/[!-~]*)?\Z')
      - metrics_otlp_headers is mapping and metrics_otlp_headers.keys() | reject('match', '[A-Za-z0-9_-]+\Z') | list == []
      - metrics_otlp_headers.values() | select('string') | select('match', '[!-~][ -~]*\Z') | list | length == metrics_otlp_headers | length
    fail_msg: metrics_otlp_url must be a URL such as https://collector.example:4318/v1/traces, and metrics_otlp_headers must map names to one-line strings
    quiet: true
  when: metrics_enabled | bool

- name: Check the metrics store password
  ansible.builtin.assert:
    that: trivet_secrets.metrics_password | default('') is match('[A-Za-z0-9_.+/=-]{16,}\Z')
    fail_msg: trivet_secrets.metrics_password must have at least 16 letters, digits or _ . + / = -; trivet converge generates a missing one
    quiet: true
  when: metrics_enabled | bool
