---
# SPDX-License-Identifier: GPL-3.0-or-later
# The marker persists, even across a reboot, until finish_start.yml completes. It contains the version of the system tables
# if they are known to be copied from the first member (bootstrap_new_cluster.yml).
- name: Mark the start as incomplete
  trivet.commerce.files:
    files:
      - {content: "{{ __database_tables_copied | default('') }}", dest: "{{ __database_unfinished }}"}
    temporary: true
