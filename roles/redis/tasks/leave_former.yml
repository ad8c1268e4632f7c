---
# SPDX-License-Identifier: GPL-3.0-or-later
# After a switch between Redis and Valkey, removes the old packages and changes the owner of the data. They are not purged,
# because both engines use the same directories.
- name: Remove the previous Redis engine
  trivet.commerce.command:
    script: |
      set -eu
      former=$(dpkg-query --show --showformat='${db:Status-Status} ${Package}\n' '{{ __redis_other }}-*' 2>/dev/null |
        sed -n 's/^installed //p')
      test -z "$former" || DEBIAN_FRONTEND=noninteractive apt-get --quiet=2 --yes remove $former >&2
      chown --recursive {{ redis_engine }}:{{ redis_engine }} /var/lib/redis
      # The Redis package restricts this directory to its own user.
      chown root:root /etc/redis
      chmod 0755 /etc/redis
  changed_when: true
  vars:
    __redis_other: "{{ {'redis': 'valkey', 'valkey': 'redis'}[redis_engine] }}"
