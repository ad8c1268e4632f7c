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
      - {restart: solr, path: /trivet-solr.service$}
  register: __solr_files

- name: Reload systemd for the Solr unit # noqa: no-handler
  trivet.commerce.unit:
    daemon_reload: true
  when: __solr_files is changed
