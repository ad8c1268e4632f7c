---
# SPDX-License-Identifier: GPL-3.0-or-later
# Also keeps waiting while a brick is unreachable, for which gluster prints "-" instead of a count.
- name: Wait for self-heal to finish on all bricks
  trivet.commerce.command:
    script: |
      systemctl is-active --quiet glusterd.service || exit 0
      gluster --mode=script volume heal {{ files_volume }} info summary
  register: __files_healed
  changed_when: false
  check_mode: false
  until: >-
    __files_healed.rc == 0 and (__files_healed.stdout | length == 0
    or __files_healed.stdout | regex_findall('Total Number of entries: 0(?!\d)') | length == __files_nodes | length)
  retries: "{{ [files_heal_timeout_seconds | int // 2, 1] | max }}"
  delay: 2
  when: __files_nodes | length > 1
