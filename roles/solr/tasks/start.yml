---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Have this node wait for its turn to run Solr
  trivet.commerce.unit:
    name: [trivet-solr.service]
    state: started
    enabled: true
  when: solr_enabled | bool

# In a rotation this node is drained, and may be the only one.
- name: Wait until Solr answers
  trivet.commerce.command:
    script: test -e {{ lookup('trivet.commerce.contract', 'drain_directory') }}/solr || trivet-agent solr status
  register: __solr_answered
  # A start may take longer than one request is held.
  until: __solr_answered is succeeded
  retries: 4
  delay: 2
  changed_when: false
  when:
    - solr_enabled | bool
    - not ansible_check_mode
