---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop the cron daemon so that another node takes over
  trivet.commerce.unit:
    name: trivet-cron.service
    state: stopped

- name: Stop the running cron jobs within their timeouts
  trivet.commerce.command:
    argv: [trivet-agent, cron, stop]
  register: __php_fpm_crons
  changed_when: __php_fpm_crons is succeeded and (__php_fpm_crons.stdout | from_json).stopped | length > 0

# The unit's drop-in sends SIGQUIT, so running requests finish first.
- name: Stop PHP-FPM gracefully
  trivet.commerce.unit:
    name: "{{ __php_fpm_service }}.service"
    state: stopped

- name: Stop the application instances gracefully
  trivet.commerce.command:
    argv: [trivet-agent, release, stop]
  register: __php_fpm_stopped
  changed_when: __php_fpm_stopped is succeeded and (__php_fpm_stopped.stdout | from_json).changed
