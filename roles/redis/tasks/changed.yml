---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Reload systemd for the Redis units
  trivet.commerce.unit:
    daemon_reload: true
  when: __redis_rewritten | select('match', '/etc/systemd/') | length > 0

# They are running if the node rebooted between the installation and this run.
- name: Stop the packaged units before the first start
  trivet.commerce.unit:
    name: "{{ __redis_foreign_units | union(['redis-sentinel']) }}"
    state: stopped
  when: "'/var/lib/redis/sentinel/sentinel.conf' in __redis_rewritten"
