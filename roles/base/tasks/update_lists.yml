---
# SPDX-License-Identifier: GPL-3.0-or-later
# Always fetches: this runs rarely, and a fresh image has recent but empty lists. apt does not wait for the lists lock, which
# its timers may hold just after boot, and by default ignores an unreachable mirror.
- name: Update the apt package lists
  trivet.commerce.command:
    argv: [env, LC_ALL=C, apt-get, --quiet=2, --error-on=any, --option, Acquire::Retries=3, update]
  register: __base_lists
  changed_when: true
  until: __base_lists.rc == 0 or 'Could not get lock' not in __base_lists.stderr
  retries: 60
  delay: 5
