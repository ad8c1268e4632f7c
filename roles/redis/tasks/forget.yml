---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sentinel never removes another Sentinel by itself, so a replaced machine would count as a missing vote forever. Reset one at a
# time and wait until it has rediscovered the others, because a failover needs a majority in the meantime.
# Source: Redis documentation, "High availability with Redis Sentinel", section "Removing Sentinels".
- name: Reset the other Sentinels to remove the replaced machine
  trivet.commerce.command:
    argv:
      - timeout
      - "120"
      - sh
      - -c
      - |
        set -eu
        # The other node may run the other engine.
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
