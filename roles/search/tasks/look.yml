---
# SPDX-License-Identifier: GPL-3.0-or-later
# Collects everything that the other tasks need in one execution.
- name: Read the state of the search engine
  trivet.commerce.command:
    script: |
      systemctl is-active {{ __search_unit }}
      systemctl is-enabled --quiet {{ __search_unit }} 2>/dev/null && echo enabled
      test -e {{ __search_formed }} && echo formed
      test -e {{ __search_begun }} && echo begun
      echo "map_count $(cat /proc/sys/vm/max_map_count)"
    drift_check: |
      systemctl is-active {{ __search_unit }} && systemctl is-enabled {{ __search_unit }} &&
        test -e {{ __search_formed }} && test ! -e {{ __search_begun }} && cat /proc/sys/vm/max_map_count
  register: __search_look
  changed_when: false
  check_mode: false
