---
# SPDX-License-Identifier: GPL-3.0-or-later
base_debian_release: "{{ lookup('trivet.commerce.contract', 'base_debian_release') }}"
base_packages:
  - ca-certificates
  - chrony
  - curl
  - iproute2
  - logrotate
  - nftables
  - procps
  - psmisc
  - zstd
base_packages_of_roles: []
base_package_files_of_roles: []
base_memory_minimum_mib: 1500
base_web_memory_minimum_mib: 700

base_time_sync: auto
base_ntp_servers: []

base_sysctl:
  net.core.somaxconn: 4096
  net.ipv4.tcp_max_syn_backlog: 4096
  net.ipv4.tcp_tw_reuse: 1
  net.ipv4.ip_local_reserved_ports: "{{ lookup('trivet.commerce.contract', 'reserved_ports') | join(',') }}"
  vm.max_map_count: 262144
  vm.overcommit_memory: 1
  vm.swappiness: 10

base_hardening_sysctl:
  # Only root may load line discipline modules, which have had vulnerabilities.
  dev.tty.ldisc_autoload: 0
  # Do not follow or write to files that another user placed in /tmp.
  fs.protected_fifos: 2
  fs.protected_hardlinks: 1
  fs.protected_regular: 2
  fs.protected_symlinks: 1
  # No core dumps from programs that changed their user.
  fs.suid_dumpable: 0
  # Hide kernel addresses.
  kernel.dmesg_restrict: 1
  kernel.kptr_restrict: 2
  # Restrict perf and BPF to root.
  kernel.perf_event_paranoid: 3
  kernel.unprivileged_bpf_disabled: 1
  # Application processes cannot read each other's memory.
  kernel.yama.ptrace_scope: 1
  # Other hosts on the network cannot reroute packets.
  net.ipv4.conf.all.accept_redirects: 0
  net.ipv4.conf.default.accept_redirects: 0
  net.ipv4.conf.default.accept_source_route: 0
  net.ipv6.conf.all.accept_redirects: 0
  net.ipv6.conf.default.accept_redirects: 0
# These do not change who may log in, how, or on which port.
base_hardening_ssh:
  # Root on a node could otherwise use the keys of logged-in users.
  AllowAgentForwarding: "no"
  AllowTcpForwarding: local
  # Close a dead connection after ten minutes. Unlike TCP keepalives, these probes cannot be spoofed.
  ClientAliveCountMax: 2
  ClientAliveInterval: 300
  Compression: "no"
  # Logs the key of each login.
  LogLevel: VERBOSE
  TCPKeepAlive: "no"
  X11Forwarding: "no"
# Unused protocols and file systems, which any user could make the kernel load, and USB and FireWire, which expose data to physical access.
base_hardening_modules:
  - cramfs
  - dccp
  - firewire-core
  - firewire-ohci
  - freevxfs
  - hfs
  - hfsplus
  - jffs2
  - rds
  - sctp
  - tipc
  - usb-storage
base_hardening_units: true
base_core_dumps: false
base_login_umask: "027"
base_login_idle_minutes: 15
base_login_notice: >-
  This system is private. Access is restricted to authorized persons, and recorded.
base_lynis_exceptions:
  "FILE-6344": "Trivet's healer has no right to see through hidepid, and looks at processes."
  "USB-3000": "The modules for storage by USB are not loaded (base_hardening_modules)."
  "PKGS-7420": "Packages are patched by a rotation, one node at a time."
  "HTTP-6710": "TLS ends at HAProxy. nginx answers the nodes alone."
  "DBS-1884": "It reads Debian's /etc/redis/redis.conf, which nothing uses. Trivet's instances ask for a password."
  "DBS-1886": "The same; and Trivet sets a running Redis by CONFIG."
  "SSH-7408:port": "Another port keeps nobody out. The firewall does (trivet_admin_networks)."
  "SSH-7408:maxsessions": "Trivet asks a node several things at a time, by one connection."
  "SSH-7408:maxauthtries": "An agent with four keys would be locked out."
  "SSH-7408:allowtcpforwarding": "Trivet's tunnels and bastions need the way from the inside."
  "KRNL-6000:net.ipv4.conf.all.forwarding": "A node forwards the connections of a gateway address that moves."
  "KRNL-6000:net.ipv4.conf.all.rp_filter": "They are answered by another node than the one they came to."
  "KRNL-6000:net.ipv4.conf.all.log_martians": "Each of their packets would be in the log."
  "KRNL-6000:net.ipv4.conf.default.log_martians": "The same."

base_firewall_public_tcp_ports: []
base_firewall_node_tcp_ports: []
base_firewall_node_udp_ports: []
base_firewall_client_tcp_ports: []
base_firewall_web_tcp_ports: []
base_firewall_monitor_networks: []

base_hosts_extra: []
base_journal_max_mib: 200

base_mail_relay_host: ""
base_mail_relay_port: 587
base_mail_relay_tls: true
base_mail_relay_user: ""
base_mail_relay_password: "{{ trivet_secrets.mail_relay_password | default('') }}"
base_mail_from: ""

# Sessions are in Redis, so phpsessionclean would only cause load on all nodes at once, twice an hour.
base_masked_units:
  - apt-daily.service
  - apt-daily.timer
  - apt-daily-upgrade.service
  - apt-daily-upgrade.timer
  - unattended-upgrades.service
  - e2scrub_all.timer
  - e2scrub_reap.service
  - man-db.timer
  - phpsessionclean.timer
  - rpcbind.service
  - rpcbind.socket
