---
# SPDX-License-Identifier: GPL-3.0-or-later
# Accounts replicate, so one member is enough.
- name: Update the MariaDB accounts and privileges
  trivet.commerce.command:
    cmd: mariadb --socket {{ __database_socket }} --batch --skip-column-names
    stdin: "{{ lookup('ansible.builtin.template', 'accounts.sql.j2') }}"
    drift_check: |
      mariadb --socket {{ __database_socket }} --skip-ssl --execute "SELECT * FROM mysql.global_priv
        WHERE User IN ('{{ __database_accounts | map(attribute='user') | join("', '") }}') ORDER BY User, Host"
  register: __database_account_changes
  changed_when: __database_account_changes.stdout | length > 0
  no_log: true
  run_once: true
