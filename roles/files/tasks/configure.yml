---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the GlusterFS configuration
  ansible.builtin.import_tasks: write.yml

- name: Start glusterd
  trivet.commerce.unit:
    name: glusterd.service
    state: started
  when:
    - __files_has_brick
    - not ansible_check_mode or 'glusterfs-server' in ansible_facts['packages']

- name: Create the GlusterFS cluster and volume
  trivet.commerce.gluster_cluster:
    address: "{{ trivet_address }}"
    nodes: "{{ __files_addresses }}"
    volume: "{{ files_volume }}"
    brick: "{{ files_brick }}"
    options: "{{ __files_options }}"
    force: "{{ files_brick_on_root_filesystem | bool }}"
  run_once: true
  when: __files_has_brick
