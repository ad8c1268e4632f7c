---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the ACME settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install lego
  ansible.builtin.import_tasks: install.yml

- name: Configure certificate renewal
  ansible.builtin.import_tasks: configure.yml

- name: Start certificate renewal
  ansible.builtin.import_tasks: start.yml

- name: Remove certificate renewal if disabled
  trivet.commerce.command:
    script: |
      set -e
      test -e {{ __acme_settings_file }} || exit 0
      systemctl disable --quiet --now trivet-acme.timer
      rm -f {{ __acme_settings_file }} {{ lookup('trivet.commerce.contract', 'acme_state_file') }}
      echo changed
    drift_check: test ! -e {{ __acme_settings_file }}
  register: __acme_ended
  changed_when: "'changed' in __acme_ended.stdout"
  when:
    - not acme_enabled | bool
    - "'lego' in ansible_facts['packages'] | default({})"
