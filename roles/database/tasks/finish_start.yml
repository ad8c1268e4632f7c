---
# SPDX-License-Identifier: GPL-3.0-or-later
# Final steps for a member that has synced.
# Tables copied from the first member of a new cluster have its version, and usually need no upgrade.
- name: Upgrade the system tables
  trivet.commerce.command:
    script: |
      if test -s {{ __database_unfinished }} && ! test -e {{ __database_tables_version }}; then
        cp {{ __database_unfinished }} {{ __database_tables_version }}
      fi
      mariadb-upgrade --socket {{ __database_socket }} --version-check
    drift_check: ""
  register: __database_upgrade
  changed_when: "'already upgraded' not in __database_upgrade.stdout"

# Must be last: a member that is enabled and has no marker file counts as fully started.
- name: Enable MariaDB and clear the start marker
  trivet.commerce.command:
    script: |
      test ! -e {{ __database_disabled_mark }} || trivet-agent units enable mariadb || exit 1
      systemctl is-enabled --quiet mariadb || { systemctl enable --quiet mariadb && echo enabled; } || exit 1
      rm -f {{ __database_unfinished }}
    drift_check: ""
  register: __database_enabled
  changed_when: __database_enabled.stdout | length > 0
