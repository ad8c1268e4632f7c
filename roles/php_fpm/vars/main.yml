---
# SPDX-License-Identifier: GPL-3.0-or-later
__php_fpm_service: php{{ php_fpm_version }}-fpm
__php_fpm_reload_script: trivet-agent web reload --wait {{ php_fpm_stop_timeout_seconds | int }} {{ __php_fpm_service }}.service
__php_fpm_etc: /etc/php/{{ php_fpm_version }}
__php_fpm_contract: "{{ lookup('trivet.commerce.contract') }}"
__php_fpm_pool_file: /etc/trivet/php-fpm/pool.conf
# It stays when metrics are turned off: a pool that is not reloaded yet still runs it.
__php_fpm_measure_file: /etc/trivet/php-fpm/measure.php
__php_fpm_all_packages: "{{ php_fpm_packages + (php_fpm_profiler_packages if __php_fpm_contract.metrics_enabled else []) }}"
# What an instance of a release reads of these files.
__php_fpm_instance_settings: "^({{ __php_fpm_pool_file | dirname }}/.*|{{ __php_fpm_etc }}/fpm/conf.d/.*)$"

# Without a relay nobody sends a message on: PHP's mail() answers false, and the system's log says why. Symfony's mailer, as in Magento 2.4.8,
# takes no command without " -t".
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
# Each interface of PHP reads its own folder.
__php_fpm_server_ini: >-
  {{ __php_fpm_common_ini | combine({'memory_limit': php_fpm_memory_limit, 'apc.enabled': 1}, php_fpm_ini) }}
# A command's opcache ends with it: optimising each file for one use makes `bin/magento` take 1.6 times as long.
__php_fpm_cli_ini: >-
  {{ __php_fpm_common_ini | combine({'memory_limit': php_fpm_cli_memory_limit, 'opcache.enable_cli': 0}, php_fpm_ini) }}

# The master is root: it opens logs and the socket, gives each child the application's user, and looks into a slow one for its log.
__php_fpm_capabilities: >-
  CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_KILL CAP_SETGID CAP_SETUID CAP_SYS_NICE CAP_SYS_PTRACE CAP_SYS_RESOURCE

__php_fpm_wanted: /etc/systemd/system/multi-user.target.wants
# Web nodes have no say in who runs the crons.
__php_fpm_links: >-
  {{ [{'path': __php_fpm_wanted ~ '/' ~ __php_fpm_service ~ '.service', 'target': '/lib/systemd/system/' ~ __php_fpm_service ~ '.service'},
      {'path': __php_fpm_wanted ~ '/trivet-release.service', 'target': '/etc/systemd/system/trivet-release.service'}]
     + ([{'path': __php_fpm_wanted ~ '/trivet-cron.service', 'target': '/etc/systemd/system/trivet-cron.service'}]
        if inventory_hostname in groups['trivet_nodes'] else []) }}
