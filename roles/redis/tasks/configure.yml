---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the Redis configuration
  trivet.commerce.files:
    directories:
      - {path: /etc/redis/trivet, group: "{{ redis_engine }}", mode: "0750"}
      - {path: /usr/local/lib/trivet}
      - {path: /var/lib/redis, owner: "{{ redis_engine }}", group: "{{ redis_engine }}", mode: "0750"}
      - {path: /var/lib/redis/cache, owner: "{{ redis_engine }}", group: "{{ redis_engine }}", mode: "0700"}
      - {path: /var/lib/redis/session, owner: "{{ redis_engine }}", group: "{{ redis_engine }}", mode: "0700"}
      - {path: /var/lib/redis/sentinel, owner: "{{ redis_engine }}", group: "{{ redis_engine }}", mode: "0700"}
    files:
      - {content: "{{ __redis_helper_text }}", dest: "{{ __redis_helper }}", mode: "0755"}
      - {src: node.json.j2, dest: /etc/redis/trivet/node.json}
      - {src: instance-live.conf.j2, vars: {instance: cache}, dest: /etc/redis/trivet/cache-live.conf}
      - {src: instance-live.conf.j2, vars: {instance: session}, dest: /etc/redis/trivet/session-live.conf}
      - src: owned-instance.conf.j2
        vars: {instance: cache}
        dest: /var/lib/redis/cache/redis.conf
        owner: "{{ redis_engine }}"
        group: "{{ redis_engine }}"
        mode: "0600"
        force: false
      - src: owned-instance.conf.j2
        vars: {instance: session}
        dest: /var/lib/redis/session/redis.conf
        owner: "{{ redis_engine }}"
        group: "{{ redis_engine }}"
        mode: "0600"
        force: false
      - {src: redis.service.j2, dest: /etc/systemd/system/redis-cache.service}
      - {src: redis.service.j2, dest: /etc/systemd/system/redis-session.service}
      - {src: sentinel.service.j2, dest: /etc/systemd/system/redis-sentinel.service}
    links: "{{ __redis_masks }}"
    absent: "{{ __redis_left_by_packages }}"
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {reload: redis, path: ^/etc/redis/trivet/}
      - {reload: redis, path: "^{{ __redis_helper }}$"}

- name: Write the Redis settings that contain the password
  trivet.commerce.files:
    files:
      - {src: instance.conf.j2, vars: {instance: cache}, dest: /etc/redis/trivet/cache.conf, group: "{{ redis_engine }}", mode: "0640"}
      - {src: instance.conf.j2, vars: {instance: session}, dest: /etc/redis/trivet/session.conf, group: "{{ redis_engine }}", mode: "0640"}
      - src: owned-sentinel.conf.j2
        dest: /var/lib/redis/sentinel/sentinel.conf
        owner: "{{ redis_engine }}"
        group: "{{ redis_engine }}"
        mode: "0600"
        force: false
    pending:
      - {reload: redis-packaged-units, path: /sentinel/sentinel.conf$}
      # Starting the instance clears the marker.
      - {restart: redis-cache, path: /trivet/cache.conf$}
      - {restart: redis-session, path: /trivet/session.conf$}
  no_log: true

- name: Apply pending changes to Redis
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
      # Before the first start. They are running if the node rebooted after the installation.
      - {name: redis-packaged-units, script: "systemctl stop {{ __redis_foreign_units | union(['redis-sentinel']) | join(' ') }}"}
      - {name: redis, script: "{{ __redis_helper }} apply"}
