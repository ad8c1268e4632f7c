---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Replicate a GlusterFS volume and mount it on every node
    description:
      - Each node has one brick. Volume options apply immediately; changes to C(glusterd.vol) or the mount need a restart.
    options: &options
      files_packages:
        description: Packages to install. Web nodes get only the client.
        type: list
        elements: str
        default: "{{ ['glusterfs-server'] * (inventory_hostname in groups['trivet_nodes']) + ['glusterfs-client'] }}"
      files_volume:
        description: Volume name.
        type: str
        default: shared
      files_brick:
        description: Brick path on every node.
        type: path
        default: /srv/glusterfs/shared/brick
      files_brick_on_root_filesystem:
        description: Allow bricks on the root file system, as in a lab.
        type: bool
        default: false
      files_mount:
        description: Mount point.
        type: path
        default: /srv/shared
      files_ping_timeout_seconds:
        description: Seconds that clients block on a hung brick, at least 2. A dead node is dropped up to 3 s sooner. A busy node must respond in time.
        type: int
        default: 5
      files_attribute_timeout_seconds:
        description: Kernel cache time for file attributes in seconds.
        type: int
        default: 1
      files_entry_timeout_seconds:
        description: Kernel cache time for existing names in seconds.
        type: int
        default: 1
      files_negative_timeout_seconds:
        description: Kernel cache time for missing names in seconds. New files from other nodes may be invisible for this long.
        type: int
        default: 0
      files_cache_mib:
        description: Small-file cache per client in MiB.
        type: int
        default: 32
      files_volume_options:
        description: Volume options that override the role's.
        type: dict
        default: {}
      files_start_timeout_seconds:
        description: Timeout of one mount attempt in seconds.
        type: int
        default: 90
      files_heal_timeout_seconds:
        description: Seconds that C(stop) waits for self-heal before failing.
        type: int
        default: 600
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
