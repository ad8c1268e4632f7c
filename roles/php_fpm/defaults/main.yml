---
# SPDX-License-Identifier: GPL-3.0-or-later
php_fpm_version: "{{ lookup('trivet.commerce.contract', 'php_fpm_version') }}"
php_fpm_extensions: [apcu, bcmath, curl, gd, intl, mbstring, mysql, opcache, redis, soap, xml, zip]
php_fpm_packages: >-
  {{ (['fpm', 'cli'] + php_fpm_extensions) | map('regex_replace', '^', 'php' ~ php_fpm_version ~ '-') | list }}
php_fpm_profiler_packages: ["{{ 'php-excimer' if php_fpm_version == '8.2' else 'php' ~ php_fpm_version ~ '-excimer' }}"]

php_fpm_max_children: "{{ trivet_sizing.php_fpm_max_children }}"
php_fpm_process_manager: dynamic
php_fpm_max_requests: 10000
php_fpm_process_control_timeout_seconds: 10
php_fpm_stop_timeout_seconds: 60
php_fpm_slow_log_seconds: 10
php_fpm_profile_one_in: 100
php_fpm_environment: {}

php_fpm_memory_limit: 256M
php_fpm_cli_memory_limit: 2G
php_fpm_upload_max: "{{ lookup('trivet.commerce.contract', 'trivet_http_max_body_mib') }}M"
php_fpm_opcache_mib: "{{ trivet_sizing.opcache_mib }}"
php_fpm_opcache_strings_mib: "{{ trivet_sizing.opcache_strings_mib }}"
php_fpm_opcache_validate_timestamps: false
php_fpm_ini: {}

php_fpm_newrelic_license: ""
php_fpm_newrelic_application: "{{ trivet_application.name }}-{{ trivet_lab | default(trivet_environment, true) }}"
php_fpm_newrelic_repository: http://apt.newrelic.com/debian/
php_fpm_newrelic_signing_key: ""
php_fpm_blackfire_server_id: ""
php_fpm_blackfire_server_token: ""
php_fpm_blackfire_repository: http://packages.blackfire.io/debian/
php_fpm_blackfire_signing_key: ""
