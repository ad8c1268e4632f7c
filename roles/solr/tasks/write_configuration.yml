---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the Solr unit and user
  trivet.commerce.files:
    directories:
      - {path: /etc/sysusers.d}
    files:
      - {src: trivet-solr.service.j2, dest: "{{ __solr_unit }}"}
      - {src: sysusers.conf.j2, dest: /etc/sysusers.d/trivet-solr.conf}
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {restart: solr, path: /trivet-solr.service$}

- name: Reload systemd for the Solr unit
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
