---
# SPDX-License-Identifier: GPL-3.0-or-later
# The mount's unit also starts glusterd, and becomes active only when the local brick and a majority are connected.
- name: Start GlusterFS and mount the volume
  trivet.commerce.unit:
    name: trivet-shared.service
    state: started
  register: __files_started
  # After a full disk, the first mount can time out waiting for the local brick while the next succeeds. The cause is unknown.
  until: __files_started is succeeded
  retries: 2
  delay: 5
  when: not ansible_check_mode or __files_written is not defined or not __files_written.changed

- name: Create the application's directories on the volume
  trivet.commerce.files:
    directories: "{{ __files_directories }}"
  run_once: true
  when: __files_has_brick
