---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the Solr supervisor
  trivet.commerce.unit:
    name: [trivet-solr.service]
    state: started
    enabled: true
  when: solr_enabled | bool

# Skipped while this node is drained for a rollout, because it may be the only node.
- name: Wait for Solr to respond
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
