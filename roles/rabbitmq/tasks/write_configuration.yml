---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the RabbitMQ configuration
  trivet.commerce.files:
    directories:
      - {path: /etc/rabbitmq, owner: rabbitmq, group: rabbitmq}
      - {path: /etc/rabbitmq/conf.d, owner: rabbitmq, group: rabbitmq}
      - {path: /etc/systemd/system/epmd.socket.d}
      - {path: /etc/systemd/system/rabbitmq-server.service.d}
    files:
      - {src: rabbitmq-env.conf.j2, dest: /etc/rabbitmq/rabbitmq-env.conf}
      - {src: rabbitmq.conf.j2, dest: /etc/rabbitmq/rabbitmq.conf}
      - {src: live.conf.j2, dest: "{{ __rabbitmq_live }}"}
      - {content: "[{{ rabbitmq_plugins | sort | join(',') }}].\n", dest: /etc/rabbitmq/enabled_plugins}
      - {src: epmd.socket.conf.j2, dest: "{{ __rabbitmq_epmd }}"}
      - {src: rabbitmq-server.conf.j2, dest: "{{ __rabbitmq_drop_in }}"}
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {reload: epmd, path: /epmd.socket.d/}
      # Starting the broker clears these markers.
      - {restart: rabbitmq, path: "^/etc/rabbitmq/(?!conf[.]d)"}
      - {reload: rabbitmq, path: /90-trivet-live.conf$}

- name: Write the Erlang cookie
  trivet.commerce.files:
    files:
      - content: "{{ trivet_secrets.rabbitmq_erlang_cookie }}"
        dest: "{{ __rabbitmq_cookie }}"
        owner: rabbitmq
        group: rabbitmq
        mode: "0400"
    pending:
      - {restart: rabbitmq}
  no_log: true

- name: Apply pending changes to RabbitMQ
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
      # Only while the broker is stopped: restarting epmd would drop a running broker's name for a minute.
      - {name: epmd, script: "systemctl is-active --quiet {{ __rabbitmq_unit }} || systemctl restart epmd.socket"}
      - {name: rabbitmq, script: "{{ __rabbitmq_limits_script }}"}
