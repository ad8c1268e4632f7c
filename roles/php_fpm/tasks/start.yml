---
# SPDX-License-Identifier: GPL-3.0-or-later
# A new node, or one that was away during a deploy, has another release, or none.
- name: Have this node serve the release of the environment
  trivet.commerce.command:
    argv: [trivet-agent, release, sync, --wait, "60"]
  register: __php_fpm_synced
  changed_when: (__php_fpm_synced.stdout | default('{}', true) | from_json).changed | default(false)
  when: not ansible_check_mode or 'php' ~ php_fpm_version ~ '-fpm' in ansible_facts['packages'] | default({})

- name: Look whether a release has taken the place of the plain PHP-FPM
  trivet.commerce.command:
    argv: [sh, -c, "if command -v trivet-agent >/dev/null; then trivet-agent release list; fi"]
  register: __php_fpm_listed
  changed_when: false
  check_mode: false
  when: ansible_check_mode

# Web nodes have no say in who runs the crons.
- name: Start the daemon of the crons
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

# The unit is of the type notify: started means that the pool listens.
- name: Start PHP-FPM
  trivet.commerce.unit:
    name: "{{ __php_fpm_service }}.service"
    state: started
  when:
    - not ansible_check_mode or 'php' ~ php_fpm_version ~ '-fpm' in ansible_facts['packages'] | default({})
    - not (__php_fpm_synced.stdout | default('{}', true) | from_json).deployed | default(false)
    - not (__php_fpm_listed.stdout | default('{}', true) | from_json).current | default(false, true)
