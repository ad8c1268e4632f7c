---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the page cache configuration
  trivet.commerce.files:
    directories:
      - {path: "{{ __cache_drop_in | dirname }}"}
    files:
      - {src: trivet.vcl.j2, dest: "{{ __cache_rules }}", validate: varnishd -j none -C -f %s}
      - {src: load-rules.sh.j2, dest: "{{ __cache_loader }}", mode: "0755"}
      - {src: varnish.conf.j2, dest: "{{ __cache_drop_in }}"}
      - {src: trivet-purge.service.j2, dest: "{{ __cache_relay_unit }}"}
    links:
      # HAProxy logs each request already.
      - {path: /etc/systemd/system/varnishncsa.service, target: /dev/null}
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {reload: varnish, path: "[.]vcl$"}
      - {restart: cache, path: /varnish.service.d/}
      - {reload: trivet-purge, path: /trivet-purge.service$}

- name: Write the purge relay settings
  trivet.commerce.files:
    files:
      - content: "{{ ({} if __cache_on_edge else __cache_relay_settings) | to_nice_json }}\n"
        dest: "{{ lookup('trivet.commerce.contract', 'cache_settings_file') }}"
        mode: "0600"
    pending: [{reload: trivet-purge}]
  no_log: true

- name: Apply pending changes to the page cache
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
      - {name: varnish, timeout_seconds: 90}
      - {name: trivet-purge, verb: restart, files: "{{ query('trivet.commerce.contract', 'agent_archive', 'node_file') }}"}
