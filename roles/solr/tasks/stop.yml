---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop Solr on this node
  trivet.commerce.unit:
    name: [trivet-solr.service]
    state: stopped
  when: solr_enabled | bool
