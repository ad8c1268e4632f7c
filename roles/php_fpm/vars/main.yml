---
# SPDX-License-Identifier: GPL-3.0-or-later
__php_fpm_service: php{{ php_fpm_version }}-fpm
__php_fpm_reload_script: trivet-agent web reload --wait {{ php_fpm_stop_timeout_seconds | int }} {{ __php_fpm_service }}.service
__php_fpm_etc: /etc/php/{{ php_fpm_version }}
__php_fpm_contract: "{{ lookup('trivet.commerce.contract') }}"
__php_fpm_pool_file: /etc/trivet/php-fpm/pool.conf
# Kept when metrics are disabled, because a pool that has not reloaded yet still runs it.
__php_fpm_measure_file: /etc/trivet/php-fpm/measure.php
__php_fpm_all_packages: "{{ php_fpm_packages + (php_fpm_profiler_packages if __php_fpm_contract.metrics_enabled else []) }}"
# Removing this prefix gives an extension name that applies to every PHP version.
__php_fpm_prefix: ^php[0-9.]*-
# The files that release instances read.
__php_fpm_instance_settings: "^({{ __php_fpm_pool_file | dirname }}/.*|{{ __php_fpm_etc }}/fpm/conf.d/.*)$"

# Without a relay, PHP's mail() returns false and the reason is logged. Symfony Mailer, used by Magento 2.4.8, rejects a
# command that does not contain " -t".
__php_fpm_sendmail: >-
  {{ '/usr/sbin/sendmail -t -i' if base_mail_relay_host | default('')
     else "cat >/dev/null; /usr/bin/logger -t php-mail 'not sent: base_mail_relay_host is not set'; exit 69; :" }}

__php_fpm_common_ini:
  date.timezone: UTC
  expose_php: "Off"
  max_input_vars: 10000
  realpath_cache_size: 10M
  realpath_cache_ttl: 7200
  sendmail_path: "\"{{ __php_fpm_sendmail }}\""
  session.auto_start: "Off"
  upload_max_filesize: "{{ php_fpm_upload_max }}"
  post_max_size: "{{ php_fpm_upload_max }}"
  opcache.enable: 1
  opcache.memory_consumption: "{{ php_fpm_opcache_mib }}"
  opcache.interned_strings_buffer: "{{ php_fpm_opcache_strings_mib }}"
  opcache.max_accelerated_files: 60000
  opcache.save_comments: 1
  opcache.validate_timestamps: "{{ php_fpm_opcache_validate_timestamps | bool | int }}"
# FPM and the CLI read separate configuration directories.
__php_fpm_server_ini: >-
  {{ __php_fpm_common_ini | combine({'memory_limit': php_fpm_memory_limit, 'apc.enabled': 1,
                                     'max_execution_time': __php_fpm_contract.trivet_http_admin_timeout_seconds}, php_fpm_ini) }}
# The CLI's OPcache ends with the process, so enabling it makes `bin/magento` take 1.6 times as long.
__php_fpm_cli_ini: >-
  {{ __php_fpm_common_ini | combine({'memory_limit': php_fpm_cli_memory_limit, 'opcache.enable_cli': 0}, php_fpm_ini) }}

# The master runs as root to open the logs and socket, switch children to the application user, and trace slow ones.
__php_fpm_capabilities: >-
  CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_KILL CAP_SETGID CAP_SETUID CAP_SYS_NICE CAP_SYS_PTRACE CAP_SYS_RESOURCE

__php_fpm_wanted: /etc/systemd/system/multi-user.target.wants
# Web nodes never run cron jobs.
__php_fpm_links: >-
  {{ [{'path': __php_fpm_wanted ~ '/' ~ __php_fpm_service ~ '.service', 'target': '/lib/systemd/system/' ~ __php_fpm_service ~ '.service'},
      {'path': __php_fpm_wanted ~ '/trivet-release.service', 'target': '/etc/systemd/system/trivet-release.service'},
      {'path': '/etc/systemd/system/timers.target.wants/trivet-housekeeping.timer', 'target': '/etc/systemd/system/trivet-housekeeping.timer'}]
     + ([{'path': __php_fpm_wanted ~ '/trivet-cron.service', 'target': '/etc/systemd/system/trivet-cron.service'}]
        if inventory_hostname in groups['trivet_nodes'] else []) }}

# Keyed by extension name. `enable` is the vendor's command to add the extension to every installed PHP version.
__php_fpm_vendors:
  newrelic:
    repository: "{{ php_fpm_newrelic_repository }}"
    suite: newrelic
    component: non-free
    signing_key: "{{ php_fpm_newrelic_signing_key }}"
    packages: [newrelic-php5, newrelic-php5-common, newrelic-daemon]
    enable: NR_INSTALL_SILENT=1 newrelic-install install
    unit: newrelic-daemon
    # Replaces the packaged unit, which runs as root.
    daemon_file: {src: newrelic-daemon.service.j2, dest: /etc/systemd/system/newrelic-daemon.service}
  blackfire:
    repository: "{{ php_fpm_blackfire_repository }}"
    suite: any
    component: main
    signing_key: "{{ php_fpm_blackfire_signing_key }}"
    packages: [blackfire, blackfire-php]
    enable: dpkg-reconfigure --frontend=noninteractive blackfire-php
    unit: blackfire-agent
    daemon_file: {src: blackfire-agent.j2, dest: /etc/blackfire/agent, group: blackfire, mode: "0640"}
__php_fpm_vendors_wanted: "{{ (['newrelic'] if php_fpm_newrelic_license else []) + (['blackfire'] if php_fpm_blackfire_server_token else []) }}"
__php_fpm_vendor: "{{ __php_fpm_vendors[__php_fpm_vendor_name] }}"
# This file also marks the packages as installed by Trivet, which may then remove them.
__php_fpm_vendor_source: /etc/apt/sources.list.d/trivet-{{ __php_fpm_vendor_name }}.sources
__php_fpm_newrelic_socket: "@newrelic"
__php_fpm_blackfire_socket: unix:///var/run/blackfire/agent.sock

__php_fpm_vendor_patterns:
  license: '([A-Za-z0-9_-]{40})?\Z'
  application: '\w[\w .;/()-]{0,254}\Z'
  credentials: '([A-Za-z0-9_-]+ [A-Za-z0-9_-]+| )\Z'
  repository: '(https?://|file:/)\S+\Z'
  signing_key: '(?s)\s*-----BEGIN PGP PUBLIC KEY BLOCK-----.+-----END PGP PUBLIC KEY BLOCK-----\s*\Z'
__php_fpm_vendor_complaints: >-
  {{ ([] if php_fpm_newrelic_license | string is match(__php_fpm_vendor_patterns.license)
      else ['php_fpm_newrelic_license must be a license key of 40 characters'])
     + ([] if not php_fpm_newrelic_license or php_fpm_newrelic_application is match(__php_fpm_vendor_patterns.application)
        else ['php_fpm_newrelic_application may contain only letters, digits, spaces and .;/()-'])
     + ([] if (php_fpm_blackfire_server_id ~ ' ' ~ php_fpm_blackfire_server_token) is match(__php_fpm_vendor_patterns.credentials)
        else ['set both php_fpm_blackfire_server_id and php_fpm_blackfire_server_token as Blackfire shows them, or neither'])
     + __php_fpm_vendors_given | rejectattr('value.repository', 'match', __php_fpm_vendor_patterns.repository)
       | map(attribute='key') | map('regex_replace', '.+', 'php_fpm_\g<0>_repository must start with http://, https:// or file:/') | list
     + __php_fpm_vendors_given | rejectattr('value.signing_key', 'match', __php_fpm_vendor_patterns.signing_key)
       | map(attribute='key') | map('regex_replace', '.+', 'php_fpm_\g<0>_signing_key must be the ASCII-armored public key of the vendor') | list }}
__php_fpm_vendors_given: "{{ __php_fpm_vendors | dict2items | selectattr('key', 'in', __php_fpm_vendors_wanted) | list }}"
