---
# SPDX-License-Identifier: GPL-3.0-or-later
__files_nodes: "{{ groups['trivet_nodes'] | sort }}"
__files_addresses: "{{ __files_nodes | map('extract', hostvars, 'trivet_address') | list }}"
# A web node mounts the volume and has no brick; one that is being taken away may no longer.
__files_has_brick: "{{ inventory_hostname in groups['trivet_nodes'] }}"
__files_client_addresses: >-
  {{ groups['trivet_web'] | default([]) | difference(groups['trivet_web_leaving'] | default([])) | sort
     | map('extract', hostvars, 'trivet_address') | list }}
# What glusterd knows of the volume.
__files_volume_file: "/var/lib/glusterd/vols/{{ files_volume }}/info"
__files_quorum: "{{ __files_nodes | length // 2 + 1 }}"
# Another node with a brick, which knows the cluster when this one does not yet.
__files_peer: "{{ groups['trivet_nodes'] | difference([inventory_hostname]) | first }}"
__files_units: "{{ (['glusterd.service', 'trivet-glusterfs-bricks.service'] if __files_has_brick else []) + ['trivet-shared.service'] }}"

# Says what it does when there is something to do. Where the program is depends on the package and the architecture.
__files_set_aside: |
  set -e
  for program in $(dpkg --listfiles glusterfs-common | grep '/glusterfs/gsyncd$'); do
    if [ "$(dpkg-divert --truename "$program")" = "$program" ]; then
      dpkg-divert --local --rename --divert "$program.unused" --add "$program"
    fi
  done

# What a node with a brick has, and what every node has that mounts the volume.
__files_server_directories:
  - {path: "{{ files_brick | dirname | dirname }}"}
  - {path: "{{ files_brick | dirname }}"}
  - {path: /etc/systemd/system/glusterd.service.d}
__files_server_files:
  - {src: glusterd.vol.j2, dest: /etc/glusterfs/glusterd.vol}
  - {src: glusterd.service.conf.j2, dest: /etc/systemd/system/glusterd.service.d/trivet.conf}
  - {src: bricks.service.j2, dest: /etc/systemd/system/trivet-glusterfs-bricks.service}
  - {src: stop-bricks.sh.j2, dest: /usr/local/lib/trivet/glusterfs-stop-bricks, mode: "0755"}
__files_client_files:
  - {src: shared.service.j2, dest: /etc/systemd/system/trivet-shared.service}
  - {src: wait-for-mount.sh.j2, dest: /usr/local/lib/trivet/glusterfs-wait-for-mount, mode: "0755"}

__files_base_options:
  auth.allow: "{{ (__files_addresses + __files_client_addresses) | join(',') }}"
  # A node that dies is given up after so long; until then every client waits for it. Its locks go with its connection,
  # so the bricks have to notice as fast as the clients.
  network.ping-timeout: "{{ files_ping_timeout_seconds }}"
  client.tcp-user-timeout: "{{ files_ping_timeout_seconds }}"
  server.tcp-user-timeout: "{{ files_ping_timeout_seconds }}"
  client.keepalive-time: 2
  client.keepalive-interval: 1
  client.keepalive-count: 3
  server.keepalive-time: 2
  server.keepalive-interval: 1
  server.keepalive-count: 3
  # A closed file is complete on every node.
  performance.flush-behind: "off"
  # With it a file that another node has just replaced or removed fails with a stale handle (seen).
  performance.open-behind: "off"
  # What a brick tells a client of a file that is being healed there makes the client believe it empty, and customers are
  # served that until it asks again: seen in a rotation, and with 400 files in two trials of two.
  features.cache-invalidation: "off"
  performance.cache-invalidation: "off"
  # The kernel keeps names and attributes for a second, and asks again when a handle is stale. This second cache would repeat the
  # stale answer: a file that another node has replaced could not be opened for up to a second.
  performance.md-cache-timeout: 0
  performance.stat-prefetch: "on"
  performance.readdir-ahead: "on"
  performance.quick-read-cache-size: "{{ files_cache_mib }}MB"
  network.inode-lru-limit: 50000
  performance.io-thread-count: 8
__files_replica_options:
  cluster.quorum-type: auto
  # A node that is cut off while it writes leaves a half-done change in its copy of a directory. Names that the others
  # replace meanwhile were then refused for good with EIO (seen); two of three bricks, the quorum's side, are right.
  cluster.favorite-child-policy: majority
  cluster.self-heal-daemon: "on"
  cluster.heal-timeout: 60
  cluster.lookup-optimize: "on"
__files_options: >-
  {{ __files_base_options
     | combine(__files_replica_options if __files_nodes | length > 1 else {}, files_volume_options) }}

# The next rotation restarts the management daemon and the mount; a start of the daemon removes the mark.
__files_pending:
  - {restart: files, path: ^/etc/glusterfs/glusterd.vol$}
  - {restart: files, path: ^/etc/systemd/system/trivet-shared.service$}
__files_client_links:
  - path: /etc/systemd/system/multi-user.target.wants/trivet-shared.service
    target: /etc/systemd/system/trivet-shared.service
__files_server_links:
  - path: /etc/systemd/system/multi-user.target.wants/glusterd.service
    target: /lib/systemd/system/glusterd.service
  - path: /etc/systemd/system/multi-user.target.wants/trivet-glusterfs-bricks.service
    target: /etc/systemd/system/trivet-glusterfs-bricks.service
__files_mounts: "{{ trivet_application.mounts | default([]) }}"
__files_directories: >-
  {{ (__files_mounts | map('dirname') | select + __files_mounts) | unique | sort
     | map('regex_replace', '^', files_mount ~ '/') | map('community.general.dict_kv', 'path')
     | map('combine', {'owner': trivet_application.user, 'group': trivet_application.user}) | list }}
