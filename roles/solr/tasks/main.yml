---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the Solr settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install Solr
  ansible.builtin.import_tasks: install.yml

- name: Configure Solr
  ansible.builtin.import_tasks: configure.yml

- name: Start Solr
  ansible.builtin.import_tasks: start.yml

# The cores stay on the shared volume.
- name: Remove the Solr service if disabled
  trivet.commerce.command:
    script: |
      set -e
      test -e {{ __solr_unit }} || exit 0
      systemctl disable --quiet --now trivet-solr.service
      rm -f /etc/trivet/pending-restart/solr {{ __solr_unit }}
      systemctl daemon-reload
      echo changed
    drift_check: test ! -e {{ __solr_unit }}
  register: __solr_ended
  changed_when: "'changed' in __solr_ended.stdout | default('')"
  when: not solr_enabled | bool
