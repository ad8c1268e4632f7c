---
# SPDX-License-Identifier: GPL-3.0-or-later
# GlusterFS 11 has fewer volume options than 10, so their volume checksums differ. Peers with the same volume version compare
# checksums and reject each other. From a peer with a newer volume version, they import the options that they support.
# Source: Gluster's documentation, "Upgrade procedure to Gluster 11", section "Major issues".
- name: Read the volume definition from already upgraded nodes
  trivet.commerce.command:
    script: |
      . /etc/os-release
      test "$VERSION_ID" != {{ lookup('trivet.commerce.contract', 'debian_version') }} || cat {{ __files_volume_file }}
  delegate_to: "{{ item }}"
  loop: "{{ __files_nodes | difference([inventory_hostname]) }}"
  register: __files_volume_there
  changed_when: false
  no_log: true

- name: Increase the volume version on the nodes with the old release
  trivet.commerce.command:
    argv: [gluster, --mode=script, volume, set, "{{ files_volume }}", network.ping-timeout, "{{ files_ping_timeout_seconds }}"]
  delegate_to: "{{ __files_peer }}"
  changed_when: true
  when: __files_volume_known | length == 0
  vars: &volume
    __files_volume_known: "{{ __files_volume_there.results | map(attribute='stdout') | select | list }}"

# If glusterd imports it from a peer during startup instead, it may not start its self-heal daemon.
- name: Write the volume definition from an upgraded node
  trivet.commerce.files:
    files:
      - {dest: "{{ __files_volume_file }}", content: "{{ __files_volume_known | first | trim }}\n", mode: "0600"}
  no_log: true
  when: __files_volume_known | length > 0
  vars: *volume
