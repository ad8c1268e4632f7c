---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the Solr settings
  ansible.builtin.assert:
    that: __solr_complaints == []
    fail_msg: "invalid settings for solr_enabled: {{ __solr_complaints | join('; ') }}. Correct the inventory, and run trivet converge again"
    quiet: true
  when: solr_enabled | bool
