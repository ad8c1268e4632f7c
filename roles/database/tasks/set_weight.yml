---
# SPDX-License-Identifier: GPL-3.0-or-later
# MariaDB 11 has a variable for each provider option, and then refuses wsrep_provider_options. Galera refuses a new weight while
# the membership or another weight is changing.
- name: Set the Galera weight of {{ __database_vote[0] }}
  trivet.commerce.command:
    script: |
      set -e
      sql() { mariadb --socket {{ __database_socket }} --skip-column-names --execute "$1"; }
      rm -f {{ __database_without_vote }}
      sync {{ __database_folder }}
      if test -n "$(sql "SHOW VARIABLES LIKE 'wsrep_provider_pc_weight'")"; then
        sql "SET GLOBAL wsrep_provider_pc_weight = {{ __database_vote[1] }}"
      else
        sql "SET GLOBAL wsrep_provider_options = 'pc.weight={{ __database_vote[1] }}'"
      fi
  delegate_to: "{{ __database_vote[0] }}"
  register: __database_weighed
  changed_when: true
  until: __database_weighed.rc == 0
  retries: 5
  delay: 2
