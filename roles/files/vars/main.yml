---
# SPDX-License-Identifier: GPL-3.0-or-later
__files_nodes: "{{ groups['trivet_nodes'] | sort }}"
__files_addresses: "{{ __files_nodes | map('extract', hostvars, 'trivet_address') | list }}"
# Web nodes mount the volume but have no brick. Those that are being removed lose access.
__files_has_brick: "{{ inventory_hostname in groups['trivet_nodes'] }}"
__files_client_addresses: >-
  {{ groups['trivet_web'] | default([]) | difference(groups['trivet_web_leaving'] | default([])) | sort
     | map('extract', hostvars, 'trivet_address') | list }}
# glusterd's definition of the volume.
__files_volume_file: "/var/lib/glusterd/vols/{{ files_volume }}/info"
__files_quorum: "{{ __files_nodes | length // 2 + 1 }}"
# Another node with a brick, to query for the cluster's state.
__files_peer: "{{ groups['trivet_nodes'] | difference([inventory_hostname]) | first }}"
__files_units: "{{ (['glusterd.service', 'trivet-glusterfs-bricks.service'] if __files_has_brick else []) + ['trivet-shared.service'] }}"

# Prints output only if it changes something. The path of gsyncd depends on the package and the architecture.
__files_set_aside: |
  set -e
  for program in $(dpkg --listfiles glusterfs-common | grep '/glusterfs/gsyncd$'); do
    if [ "$(dpkg-divert --truename "$program")" = "$program" ]; then
      dpkg-divert --local --rename --divert "$program.unused" --add "$program"
    fi
  done

# "server" is for nodes with a brick, "client" for every node that mounts the volume.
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
  # Clients block for this long when a brick hangs.
  network.ping-timeout: "{{ files_ping_timeout_seconds }}"
  # A dead node is dropped sooner than a slow brick, whose kernel still acknowledges packets.
  client.tcp-user-timeout: "{{ [files_ping_timeout_seconds | int - 3, 2] | max }}"
  # With that timeout, one lost keepalive closes a connection. So only a client that has been idle for long sends any.
  client.keepalive-time: 10
  client.keepalive-interval: 1
  client.keepalive-count: 3
  # The locks of a dead node are released with its connection.
  server.tcp-user-timeout: "{{ files_ping_timeout_seconds }}"
  server.keepalive-time: 2
  server.keepalive-interval: 1
  server.keepalive-count: 3
  # A closed file is complete on every node.
  performance.flush-behind: "off"
  # With open-behind, a file that another node has just replaced or removed fails with ESTALE.
  performance.open-behind: "off"
  # With invalidation, a brick that is healing a file makes clients cache it as empty, and serve it that way.
  features.cache-invalidation: "off"
  performance.cache-invalidation: "off"
  # The kernel caches names and attributes for a second, and retries on a stale handle. This second cache would repeat the stale
  # result, so a file that another node replaced could not be opened for up to a second.
  performance.md-cache-timeout: 0
  performance.stat-prefetch: "on"
  performance.readdir-ahead: "on"
  performance.quick-read-cache-size: "{{ files_cache_mib }}MB"
  network.inode-lru-limit: 50000
  performance.io-thread-count: 8
__files_replica_options:
  cluster.quorum-type: auto
  # A node that is partitioned while writing leaves a partial change in its copy of a directory. Names that the others replace
  # in the meantime would then fail permanently with EIO. Resolve this in favour of the two bricks that had quorum.
  cluster.favorite-child-policy: majority
  cluster.self-heal-daemon: "on"
  cluster.heal-timeout: 60
  cluster.lookup-optimize: "on"
__files_options: >-
  {{ __files_base_options
     | combine(__files_replica_options if __files_nodes | length > 1 else {}, files_volume_options) }}

# The next rollout restarts glusterd and the mount. Starting glusterd clears the marker.
__files_pending:
  - {reload: systemd, path: ^/etc/systemd/}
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
