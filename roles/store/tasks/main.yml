---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the shop settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

# After the first deploy, deploys manage the code and settings instead of this role.
- name: Check whether the environment has a deployed release
  trivet.commerce.command:
    script: |
      test -x /usr/local/bin/trivet-agent || { echo '{}'; exit 0; }
      trivet-agent release list
    drift_check: test ! -L {{ __store_contract.instances_directory }}/current || echo deployed
  register: __store_releases
  changed_when: false
  # The answer is unknown without the shared volume.
  failed_when: __store_releases.rc != 0 or (__store_releases.stdout | from_json).error is defined and not ansible_check_mode
  check_mode: false

- name: Configure the shop
  ansible.builtin.include_tasks: configure.yml
  when: (__store_releases.stdout | default('{}', true) | from_json).recorded | default(none) is none
