---
# SPDX-License-Identifier: GPL-3.0-or-later
# A new node, or one that was down during a deploy, has an outdated release or none.
- name: Sync this node to the active release
  trivet.commerce.command:
    argv: [trivet-agent, release, sync, --wait, "60"]
    drift_check: trivet-agent release synced && readlink -f /usr/bin/php && ls {{ __php_fpm_etc }}/*/conf.d
  register: __php_fpm_synced
  changed_when: (__php_fpm_synced.stdout | default('{}', true) | from_json).changed | default(false)
  when: not ansible_check_mode or 'php' ~ php_fpm_version ~ '-fpm' in ansible_facts['packages'] | default({})

- name: Check whether a release has replaced the default PHP-FPM pool
  trivet.commerce.command:
    argv: [sh, -c, "if command -v trivet-agent >/dev/null; then trivet-agent release list; fi"]
  register: __php_fpm_listed
  changed_when: false
  check_mode: false
  when: ansible_check_mode

# Web nodes never run cron jobs.
- name: Start the cron daemon
  trivet.commerce.unit:
    name: trivet-cron.service
    state: started
  when:
    - inventory_hostname in groups['trivet_nodes']
    - not ansible_check_mode or 'php' ~ php_fpm_version ~ '-fpm' in ansible_facts['packages'] | default({})

- name: Start the housekeeping timer
  trivet.commerce.unit:
    name: trivet-housekeeping.timer
    state: started
  when: not ansible_check_mode

# The unit has Type=notify, so the pool is listening once it has started.
- name: Start PHP-FPM
  trivet.commerce.unit:
    name: "{{ __php_fpm_service }}.service"
    state: started
  when:
    - not ansible_check_mode or 'php' ~ php_fpm_version ~ '-fpm' in ansible_facts['packages'] | default({})
    - not (__php_fpm_synced.stdout | default('{}', true) | from_json).deployed | default(false)
    - not (__php_fpm_listed.stdout | default('{}', true) | from_json).current | default(false, true)
