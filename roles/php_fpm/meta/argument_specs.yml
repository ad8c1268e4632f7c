---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run the application's PHP-FPM pool
    description:
      - C(trivet_application) sets the pool's name, user and socket. Changes are reloaded one node at a time.
    options: &options
      php_fpm_version:
        description: PHP version. The default on Debian 12 is 8.2.
        type: str
        default: '8.4'
      php_fpm_extensions:
        description: Extensions, by package name.
        type: list
        elements: str
        default: [apcu, bcmath, curl, gd, intl, mbstring, mysql, opcache, redis, soap, xml, zip]
      php_fpm_packages:
        description: Packages to install.
        type: list
        elements: str
        default: '{{ ([''fpm'', ''cli''] + php_fpm_extensions) | map(''regex_replace'', ''^'', ''php'' ~ php_fpm_version ~ ''-'') | list }}'
      php_fpm_profiler_packages:
        description: Excimer packages, installed with C(metrics_enabled). Empty disables profiling.
        type: list
        elements: str
        default: ["{{ 'php-excimer' if php_fpm_version == '8.2' else 'php' ~ php_fpm_version ~ '-excimer' }}"]
      php_fpm_max_children:
        description: Maximum children, at least 2.
        type: int
        default: '{{ trivet_sizing.php_fpm_max_children }}'
      php_fpm_process_manager:
        description: V(dynamic) saves memory; V(static) handles bursts faster.
        type: str
        choices: [static, dynamic]
        default: dynamic
      php_fpm_max_requests:
        description: Requests after which a child is replaced.
        type: int
        default: 10000
      php_fpm_process_control_timeout_seconds:
        description: Seconds for running requests to finish at a reload. New requests wait.
        type: int
        default: 10
      php_fpm_stop_timeout_seconds:
        description: Seconds that a stop waits for running requests.
        type: int
        default: 60
      php_fpm_slow_log_seconds:
        description: Duration in seconds above which a request is logged with a stack trace.
        type: int
        default: 10
      php_fpm_profile_one_in:
        description: With C(metrics_enabled), profile one in this many requests. With 0, only C(trivet debug profile) does.
        type: int
        default: 100
      php_fpm_environment:
        description: The pool's only environment variables.
        type: dict
        default: {}
      php_fpm_memory_limit:
        description: Memory limit per request.
        type: str
        default: 256M
      php_fpm_cli_memory_limit:
        description: Command-line memory limit.
        type: str
        default: 2G
      php_fpm_upload_max:
        description: Maximum upload and request body. Prefer C(trivet_http_max_body_mib), which also sets nginx's.
        type: str
        default: "{{ lookup('trivet.commerce.contract', 'trivet_http_max_body_mib') }}M"
      php_fpm_opcache_mib:
        description: OPcache size in MiB.
        type: int
        default: '{{ trivet_sizing.opcache_mib }}'
      php_fpm_opcache_strings_mib:
        description: MiB of OPcache for interned strings. When full, each child stores its own.
        type: int
        default: '{{ trivet_sizing.opcache_strings_mib }}'
      php_fpm_opcache_validate_timestamps:
        description: Check for changed code. Not needed for releases, because each has its own PHP-FPM.
        type: bool
        default: false
      php_fpm_ini:
        description: php.ini overrides, also for the command line.
        type: dict
        default: {}
      php_fpm_newrelic_license:
        description: New Relic license key; keep it in the vault. Setting it installs the agent.
        type: str
        no_log: true
        default: ""
      php_fpm_newrelic_application:
        description: Application name in New Relic.
        type: str
        default: "{{ trivet_application.name }}-{{ trivet_lab | default(trivet_environment, true) }}"
      php_fpm_newrelic_repository:
        description: New Relic apt repository or mirror.
        type: str
        default: http://apt.newrelic.com/debian/
      php_fpm_newrelic_signing_key:
        description: ASCII-armored key of the New Relic repository.
        type: str
        default: ""
      php_fpm_blackfire_server_id:
        description: Blackfire server ID.
        type: str
        no_log: true
        default: ""
      php_fpm_blackfire_server_token:
        description: Blackfire server token; keep it in the vault. Setting it installs the agent.
        type: str
        no_log: true
        default: ""
      php_fpm_blackfire_repository:
        description: Blackfire apt repository or mirror.
        type: str
        default: http://packages.blackfire.io/debian/
      php_fpm_blackfire_signing_key:
        description: ASCII-armored key of the Blackfire repository.
        type: str
        default: ""
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
