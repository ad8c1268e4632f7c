---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the request instrumentation
  ansible.builtin.import_tasks: measure.yml
  when: __php_fpm_contract.metrics_enabled

- name: Write the PHP-FPM configuration
  trivet.commerce.files:
    directories:
      - {path: "/etc/systemd/system/{{ __php_fpm_service }}.service.d"}
      - {path: /etc/systemd/system/trivet-app@.service.d}
      - {path: "{{ __php_fpm_pool_file | dirname }}"}
    files:
      - {src: cli.ini.j2, dest: "{{ __php_fpm_etc }}/cli/conf.d/99-trivet.ini"}
      - {src: fpm.ini.j2, dest: "{{ __php_fpm_etc }}/fpm/conf.d/99-trivet.ini"}
      - {src: master.conf.j2, dest: "{{ __php_fpm_pool_file | dirname }}/master.conf"}
      - {src: pool.conf.j2, dest: "{{ __php_fpm_pool_file }}"}
      # The agent applies it to the PHP version of each release.
      - {src: inventory.json.j2, dest: "{{ __php_fpm_pool_file | dirname }}/inventory.json"}
      - src: php-fpm.conf.j2
        dest: "{{ __php_fpm_etc }}/fpm/php-fpm.conf"
        # The application's variables may be secrets. The master process reads this file as root.
        mode: "0640"
        validate: php-fpm{{ php_fpm_version }} --test --fpm-config %s
      - src: service.conf.j2
        dest: /etc/systemd/system/{{ __php_fpm_service }}.service.d/trivet.conf
      - {src: instance.service.j2, dest: /etc/systemd/system/trivet-app@.service}
      - {src: slow-log.conf.j2, dest: "/etc/systemd/system/{{ __php_fpm_service }}.service.d/slow-log.conf"}
      - {src: slow-log.conf.j2, dest: /etc/systemd/system/trivet-app@.service.d/slow-log.conf}
      - {src: worker.service.j2, dest: /etc/systemd/system/trivet-worker@.service}
      - {src: cron.service.j2, dest: /etc/systemd/system/trivet-cron.service}
      - {src: release.service.j2, dest: /etc/systemd/system/trivet-release.service}
      - {src: housekeeping.service.j2, dest: /etc/systemd/system/trivet-housekeeping.service}
      - {src: housekeeping.timer.j2, dest: /etc/systemd/system/trivet-housekeeping.timer}
      - {src: logrotate.j2, dest: /etc/logrotate.d/trivet-php-fpm}
    links: "{{ __php_fpm_links }}"
    absent:
      - "{{ __php_fpm_etc }}/fpm/pool.d/www.conf"
      # The agent masks the pool of a version that it installs for a release.
      - /etc/systemd/system/{{ __php_fpm_service }}.service
    pending:
      - {reload: php-fpm}
      - {reload: application, path: "{{ __php_fpm_instance_settings }}"}
  no_log: "{{ php_fpm_environment | length > 0 }}"

# One node at a time, so the others keep serving. If PHP-FPM is not running, start.yml starts it.
- name: Apply pending changes to PHP-FPM
  trivet.commerce.reload:
    services:
      - {name: php-fpm, script: "{{ __php_fpm_reload_script }}"}
      # Reloads the active release's instance, if there is one.
      - {name: application, script: trivet-agent release reload}
      # The cron daemon is part of the agent.
      - {name: trivet-cron, verb: restart}
  throttle: 1
