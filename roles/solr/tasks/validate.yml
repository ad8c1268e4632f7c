---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the settings of Solr
  ansible.builtin.assert:
    that: __solr_complaints == []
    fail_msg: "With solr_enabled: {{ __solr_complaints | join('; ') }}. Correct the inventory, and run trivet converge again"
    quiet: true
  when: solr_enabled | bool
