---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the gateway configuration
  trivet.commerce.files:
    directories:
      - {path: /usr/local/lib/trivet, mode: "0755"}
      - {path: /etc/systemd/system/keepalived.service.d, mode: "0755"}
      # keepalived 2.3 and later rejects a track_file in a directory that does not exist.
      - {path: "{{ lookup('trivet.commerce.contract', 'gateway_directory') }}", mode: "0755"}
    files:
      - {src: sysctl.conf.j2, dest: /etc/sysctl.d/60-trivet-gateway.conf}
      - {src: gateway-addresses.j2, dest: /usr/local/lib/trivet/gateway-addresses, mode: "0755", validate: "sh -n %s"}
      - {src: gateway-settle.j2, dest: /usr/local/lib/trivet/gateway-settle, mode: "0755", validate: "sh -n %s"}
      - {src: trivet-gateway-addresses.service.j2, dest: /etc/systemd/system/trivet-gateway-addresses.service}
      - {src: keepalived-override.conf.j2, dest: /etc/systemd/system/keepalived.service.d/trivet.conf}
      - {src: keepalived.conf.j2, dest: /etc/keepalived/keepalived.conf, mode: "0640", validate: "keepalived --config-test -f %s"}
    # Left by an earlier release. The agent role's timer now expires all flags.
    absent:
      - /etc/systemd/system/trivet-gateway-expire.service
      - /etc/systemd/system/trivet-gateway-expire.timer
    pending:
      - {reload: trivet-gateway-addresses}
      - {reload: keepalived, path: ^/etc/keepalived/}

- name: Apply pending changes to the addresses and keepalived
  trivet.commerce.reload:
    services:
      - {name: trivet-gateway-addresses, verb: restart}
      - {name: keepalived}

- name: Add the gateway addresses to the loopback interface
  trivet.commerce.unit:
    name: trivet-gateway-addresses.service
    state: started
    enabled: true
