---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: The PHP-FPM pool of the application
    description:
      - One pool, whose name, user and socket C(trivet_application) says, sized to the memory and the CPUs of the node.
      - Changes are checked as a whole, and reloaded on one node after the other, while the others take the requests.
    options: &options
      php_fpm_version:
        description: Version of PHP. Debian 13 has 8.4; Debian 12 has 8.2, which is the default there.
        type: str
        default: '8.4'
      php_fpm_extensions:
        description: Extensions, by the names of their packages.
        type: list
        elements: str
        default: [apcu, bcmath, curl, gd, intl, mbstring, mysql, opcache, redis, soap, xml, zip]
      php_fpm_packages:
        description: Packages of the role.
        type: list
        elements: str
        default: '{{ ([''fpm'', ''cli''] + php_fpm_extensions) | map(''regex_replace'', ''^'', ''php'' ~ php_fpm_version ~ ''-'') | list }}'
      php_fpm_profiler_packages:
        description: Packages of Excimer, installed with C(metrics_enabled). Without any there are no profiles.
        type: list
        elements: str
        default: ["{{ 'php-excimer' if php_fpm_version == '8.2' else 'php' ~ php_fpm_version ~ '-excimer' }}"]
      php_fpm_max_children:
        description: Most processes of the pool (docs/sizing.md has the formula).
        type: int
        default: '{{ trivet_sizing.php_fpm_max_children }}'
      php_fpm_process_manager:
        description: dynamic keeps idle memory small, static answers a burst at once.
        type: str
        choices: [static, dynamic]
        default: dynamic
      php_fpm_max_requests:
        description: Requests after which a process is replaced.
        type: int
        default: 10000
      php_fpm_process_control_timeout_seconds:
        description: How long requests that are still in flight at a reload have left. New ones wait for them.
        type: int
        default: 10
      php_fpm_stop_timeout_seconds:
        description: How long a stop waits for requests in flight.
        type: int
        default: 60
      php_fpm_slow_log_seconds:
        description: Requests that take longer are logged with their stack.
        type: int
        default: 10
      php_fpm_profile_one_in:
        description: With C(metrics_enabled), one of so many requests is profiled. With 0, only those of C(trivet debug profile) are.
        type: int
        default: 100
      php_fpm_environment:
        description: Environment variables of the pool; it has no others.
        type: dict
        default: {}
      php_fpm_memory_limit:
        description: Memory limit of a request.
        type: str
        default: 256M
      php_fpm_cli_memory_limit:
        description: Memory limit on the command line.
        type: str
        default: 2G
      php_fpm_upload_max:
        description: Largest upload and request body. Prefer C(trivet_http_max_body_mib), which nginx follows too.
        type: str
        default: "{{ lookup('trivet.commerce.contract', 'trivet_http_max_body_mib') }}M"
      php_fpm_opcache_mib:
        description: Memory of the opcode cache, in MiB.
        type: int
        default: '{{ trivet_sizing.opcache_mib }}'
      php_fpm_opcache_strings_mib:
        description: The part of it for strings that many files share, in MiB. When it is full, every child keeps them for itself.
        type: int
        default: '{{ trivet_sizing.opcache_strings_mib }}'
      php_fpm_opcache_validate_timestamps:
        description: Look for changed code; off, since a release is a new path.
        type: bool
        default: false
      php_fpm_ini:
        description: Settings for php.ini; they override the role's own, on the command line too.
        type: dict
        default: {}
      php_fpm_newrelic_license:
        description: License key of New Relic, which belongs into a vault file. With it the nodes get that vendor's extension and daemon.
        type: str
        no_log: true
        default: ""
      php_fpm_newrelic_application:
        description: Name under which New Relic shows the environment.
        type: str
        default: "{{ trivet_application.name }}-{{ trivet_lab | default(trivet_environment, true) }}"
      php_fpm_newrelic_repository:
        description: Address of New Relic's apt repository, or of your mirror.
        type: str
        default: http://apt.newrelic.com/debian/
      php_fpm_newrelic_signing_key:
        description: The public key that signs that repository, as ASCII text.
        type: str
        default: ""
      php_fpm_blackfire_server_id:
        description: Server id of the environment at Blackfire.
        type: str
        no_log: true
        default: ""
      php_fpm_blackfire_server_token:
        description: Its token, which belongs into a vault file. With it the nodes get that vendor's extension and daemon.
        type: str
        no_log: true
        default: ""
      php_fpm_blackfire_repository:
        description: Address of Blackfire's apt repository, or of your mirror.
        type: str
        default: http://packages.blackfire.io/debian/
      php_fpm_blackfire_signing_key:
        description: The public key that signs that repository, as ASCII text.
        type: str
        default: ""
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
