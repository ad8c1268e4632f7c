---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the GlusterFS packages
  ansible.builtin.apt:
    name: "{{ files_packages }}"
    install_recommends: false
  when: files_packages | difference(ansible_facts['packages'] | default({})) | length > 0

# gsyncd is unused, but every gluster command starts this Python program twice to read its version, and glusterd a dozen times
# at startup. Both work without it. The dpkg diversion survives package upgrades.
- name: Disable the geo-replication program
  trivet.commerce.command:
    script: "{{ __files_set_aside }}"
    drift_check: dpkg-divert --list '*/gsyncd'
  register: __files_aside
  changed_when: __files_aside.stdout | length > 0
  when:
    - __files_has_brick
    - not ansible_check_mode or 'glusterfs-server' in ansible_facts['packages']
