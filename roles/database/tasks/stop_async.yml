---
# SPDX-License-Identifier: GPL-3.0-or-later
# The caller must run stop afterwards.
- name: Stop MariaDB without waiting
  trivet.commerce.unit:
    name: mariadb
    state: stopped
    no_block: true
