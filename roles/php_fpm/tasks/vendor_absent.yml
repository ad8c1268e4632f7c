---
# SPDX-License-Identifier: GPL-3.0-or-later
# The apt source is removed last: while it exists, the next converge completes an interrupted removal.
- name: Find the PHP ini files of {{ __php_fpm_vendor_name }}
  trivet.commerce.command:
    argv: [find, /etc/php, -name, "*{{ __php_fpm_vendor_name }}.ini"]
  register: __php_fpm_vendor_settings
  changed_when: false
  check_mode: false

- name: Disable the PHP extension {{ __php_fpm_vendor_name }}
  trivet.commerce.files:
    absent: "{{ __php_fpm_vendor_settings.stdout_lines }}"
    pending:
      - {reload: php-fpm}
      - {reload: application}

- name: Stop the daemon and remove the packages of {{ __php_fpm_vendor_name }}
  trivet.commerce.command:
    script: |
      set -eu
      unit={{ __php_fpm_vendor.unit }}.service
      test "$(systemctl show --value --property=LoadState $unit)" = not-found || systemctl disable --quiet --now $unit
      DEBIAN_FRONTEND=noninteractive apt-get purge --yes -o DPkg::Lock::Timeout=120 \
        $(dpkg-query --show --showformat='${Package} ' {{ __php_fpm_vendor.packages | join(' ') }})
      rm -f {{ __php_fpm_vendor.daemon_file.dest }} {{ __php_fpm_vendor_source }}
      systemctl daemon-reload
  changed_when: true
