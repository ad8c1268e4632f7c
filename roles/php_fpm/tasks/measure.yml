---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the file that PHP-FPM runs before the application
  trivet.commerce.files:
    directories:
      - {path: "{{ __php_fpm_measure_file | dirname }}"}
    files:
      - {src: measure.php.j2, dest: "{{ __php_fpm_measure_file }}", validate: "php{{ php_fpm_version }} -l %s"}
    pending:
      - {reload: php-fpm}
      - {reload: application}
