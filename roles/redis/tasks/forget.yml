---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sentinel never forgets another Sentinel by itself: that of a machine which was replaced would count for ever as one whose
# vote is missing. One Sentinel after the other, each until it knows everybody again; a failover needs the majority meanwhile.
# Source: Redis documentation, "High availability with Redis Sentinel", section "Removing Sentinels".
- name: Have the other Sentinels forget the machine that was here
  trivet.commerce.command:
    argv:
      - timeout
      - "120"
      - sh
      - -c
      - |
        set -eu
        # That machine may have the other engine.
        cli=$(command -v redis-cli || command -v valkey-cli)
        for instance in cache session; do
          "$cli" -h "$1" -p "$2" SENTINEL RESET "$instance"
          until "$cli" -h "$1" -p "$2" SENTINEL MASTER "$instance" | paste -s -d ' ' \
            | grep -q "num-slaves $3 num-other-sentinels $3 "; do
            sleep 1
          done
        done
      - forget
      - "{{ hostvars[item].trivet_address }}"
      - "{{ redis_sentinel_port }}"
      - "{{ __redis_peers | length }}"
  delegate_to: "{{ item }}"
  loop: "{{ __redis_nodes | difference([inventory_hostname]) }}"
  changed_when: true
