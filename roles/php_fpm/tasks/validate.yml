---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the settings of PHP-FPM
  ansible.builtin.assert:
    quiet: true
    that:
      - php_fpm_version is match('8\.[0-9]+$')
      - php_fpm_max_children | int >= 2
      - php_fpm_process_manager in ['static', 'dynamic']
      - php_fpm_process_control_timeout_seconds | int > 0
    fail_msg: >-
      PHP-FPM takes a version such as "8.3", two children or more, a static or dynamic process manager,
      and a process control timeout, without which a reload drops requests

- name: Check the settings of New Relic and Blackfire
  ansible.builtin.assert:
    quiet: true
    that: __php_fpm_vendor_complaints == []
    fail_msg: "{{ __php_fpm_vendor_complaints | join('; ') }} (docs/how-to/metrics.md); then converge again"
  when: "[php_fpm_newrelic_license, php_fpm_blackfire_server_id, php_fpm_blackfire_server_token] is any"
