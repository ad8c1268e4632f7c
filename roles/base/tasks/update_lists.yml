---
# SPDX-License-Identifier: GPL-3.0-or-later
# The lists are always fetched: it is rare, and the age of a fresh image's empty lists says nothing. apt waits for no lock of
# them, which a machine that has just booted may hold for its own timers, and calls a mirror that is away a success.
- name: Fetch the lists of packages
  trivet.commerce.command:
    argv: [env, LC_ALL=C, apt-get, --quiet=2, --error-on=any, --option, Acquire::Retries=3, update]
  register: __base_lists
  changed_when: true
  until: __base_lists.rc == 0 or 'Could not get lock' not in __base_lists.stderr
  retries: 60
  delay: 5
