---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the PHP-FPM settings
  ansible.builtin.assert:
    quiet: true
    that:
      - php_fpm_version is match('8\.[0-9]+$')
      - php_fpm_max_children | int >= 2
      - php_fpm_process_manager in ['static', 'dynamic']
      - php_fpm_process_control_timeout_seconds | int > 0
    fail_msg: >-
      php_fpm_version must be a version such as "8.3", php_fpm_max_children at least 2, php_fpm_process_manager static or dynamic,
      and php_fpm_process_control_timeout_seconds greater than 0, or a reload would drop requests

- name: Validate the New Relic and Blackfire settings
  ansible.builtin.assert:
    quiet: true
    that: __php_fpm_vendor_complaints == []
    fail_msg: "{{ __php_fpm_vendor_complaints | join('; ') }} (docs/how-to/metrics.md); then converge again"
  when: "[php_fpm_newrelic_license, php_fpm_blackfire_server_id, php_fpm_blackfire_server_token] is any"
