---
# SPDX-License-Identifier: GPL-3.0-or-later
# Collects everything the role needs in two executions, which is faster than package_facts and three fact subsets.
# The output is also a drift check, so it omits the gateway addresses, which move.
- name: Read the node's address and service states
  trivet.commerce.command:
    script: |
      ip -4 -oneline address show to {{ trivet_address | quote }} | awk '{split($4, address, "/"); print "address", address[1]}'
      echo "name $(hostname)"
      systemd-detect-virt --quiet --container && echo container
      systemctl --quiet is-active chrony.service && echo clock
      nft list table inet trivet >/dev/null 2>&1 && echo firewall
      /usr/sbin/sshd -T 2>/dev/null | awk '$1 == "port" {print "ssh", $2}'
      test "$(dpkg-divert --truename /usr/sbin/sendmail)" = /usr/sbin/sendmail || echo diverted
      test -e /etc/postfix/trivet-relay && systemctl --quiet is-active postfix.service && echo queue
      ls /etc/apt/preferences.d/trivet-*.pref >/dev/null 2>&1 && echo sources
      test -e {{ __base_cloud_init_hosts }} && echo cloud-init
      test -e {{ lookup('trivet.commerce.contract', 'growing_file') }} && echo growing
      python3 -I -S -c 'import json, sys; print("members", len(json.load(open(sys.argv[1]))["nodes"]))' \
        {{ lookup('trivet.commerce.contract', 'node_file') }} 2>/dev/null
      for link in $(ip -4 -oneline address show to {{ trivet_address | quote }} | cut -d: -f1); do
        sed -n 's|^NETWORK_FILE=.*/|networkd |p' "/run/systemd/netif/links/$link" 2>/dev/null
      done
      getent passwd {{ __base_application.user | default('-') }} | awk -F: '{print "user", $3, $4}'
      :
  register: __base_look
  changed_when: false
  check_mode: false

- name: Gather node facts
  trivet.commerce.node_facts:
    packages: true
