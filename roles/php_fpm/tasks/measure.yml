---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the auto_prepend_file that measures requests
  trivet.commerce.files:
    directories:
      - {path: "{{ __php_fpm_measure_file | dirname }}"}
    files:
      - {src: measure.php.j2, dest: "{{ __php_fpm_measure_file }}", validate: "php{{ php_fpm_version }} -l %s"}
    pending:
      - {reload: php-fpm}
      - {reload: application}
