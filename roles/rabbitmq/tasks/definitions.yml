---
# SPDX-License-Identifier: GPL-3.0-or-later
# Definitions replicate, so one broker is enough.
- name: Apply the application's virtual host, user and queue type
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq apply
    stdin: "{{ __rabbitmq_definitions | to_json }}"
  register: __rabbitmq_applied
  changed_when: __rabbitmq_applied is succeeded and (__rabbitmq_applied.stdout | from_json).changed | length > 0
  no_log: true
  run_once: true
  when:
    - rabbitmq_enabled | bool
    - not ansible_check_mode
