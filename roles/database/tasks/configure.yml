---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the MariaDB configuration
  trivet.commerce.files:
    directories:
      - {path: /etc/systemd/system/mariadb.service.d, mode: "0755"}
      - {path: "{{ __database_slow_log | dirname }}", owner: mysql, group: mysql, mode: "0750"}
    files:
      - src: trivet.cnf.j2
        dest: "{{ __database_folder }}/90-trivet.cnf"
        validate: mariadbd --defaults-file=%s --user=mysql --verbose --help
      - src: trivet-live.cnf.j2
        dest: "{{ __database_folder }}/91-trivet-live.cnf"
        validate: mariadbd --defaults-file=%s --user=mysql --verbose --help
      - {src: trivet.conf.j2, dest: /etc/systemd/system/mariadb.service.d/trivet.conf}
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {restart: database, path: /90-trivet.cnf$}
      - {reload: database, path: /91-trivet-live.cnf$}
  register: __database_files

- name: Apply pending changes to MariaDB
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
      - {name: database, script: "{{ __database_live_script }}"}
