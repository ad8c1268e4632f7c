---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install PHP for the shop
  ansible.builtin.import_role:
    name: trivet.commerce.php_fpm
    tasks_from: install
