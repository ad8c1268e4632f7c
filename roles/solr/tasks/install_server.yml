---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install Java for Solr
  ansible.builtin.apt:
    name: "{{ solr_packages }}"
    install_recommends: false
    lock_timeout: 120
    policy_rc_d: 101
  when: solr_packages is not subset(ansible_facts['packages'] | default({}) | list)

- name: Check whether this Solr version is installed
  trivet.commerce.command:
    script: test ! -e {{ __solr_program }} || echo installed
  register: __solr_installed
  changed_when: false
  check_mode: false

- name: Fetch the Solr archive
  ansible.builtin.include_tasks: archive.yml
  when: __solr_installed.stdout != 'installed'

# Installs atomically, alongside the running version.
- name: Unpack Solr
  trivet.commerce.command:
    script: |
      set -e
      rm -rf {{ __solr_program }}.new
      mkdir -p {{ __solr_program }}.new
      tar -xf {{ __solr_archive }} -C {{ __solr_program }}.new --strip-components=1 --no-same-owner
      test -e {{ __solr_program }}.new/server/solr-webapp/webapp/WEB-INF/lib/solr-core-{{ solr_version }}*.jar ||
        { echo "solr_archive is not a binary release of Solr {{ solr_version }}: correct it or solr_version" >&2; exit 1; }
      sync -f {{ __solr_program }}.new
      mv {{ __solr_program }}.new {{ __solr_program }}
      rm {{ __solr_archive }}
  changed_when: true
  when:
    - __solr_installed.stdout != 'installed'
    - not ansible_check_mode
