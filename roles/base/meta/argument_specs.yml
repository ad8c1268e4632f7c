---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Configure the operating system of a node
    description:
      - Manages packages, clock, kernel settings, firewall, host names, mail and the application user.
    options: &options
      base_debian_release:
        description: Debian release, which determines the default PHP, MariaDB and other package versions.
        type: str
        choices: [bookworm, trixie]
        default: trixie
      base_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [ca-certificates, chrony, curl, iproute2, logrotate, nftables, procps, psmisc, zstd]
      base_packages_of_roles:
        description: Packages of the other roles, installed in the same transaction.
        type: list
        elements: str
        default: []
      base_package_files_of_roles:
        description: Debian-named package files on the controller, added to that transaction unless any version is installed.
        type: list
        elements: str
        default: []
      base_memory_minimum_mib:
        description: Minimum memory of a node in MiB.
        type: int
        default: 1500
      base_web_memory_minimum_mib:
        description: Minimum memory of a web node in MiB.
        type: int
        default: 700
      base_time_sync:
        description: When chrony sets the clock. V(auto) excludes containers.
        type: str
        choices: [auto, always, never]
        default: auto
      base_ntp_servers:
        description: Additional NTP servers.
        type: list
        elements: str
        default: []
      base_mail_relay_host:
        description:
          - SMTP relay for application mail. Postfix queues mail unless the relay is on localhost.
          - If empty, PHP's C(mail) returns false and logs the reason.
        type: str
        default: ""
      base_mail_relay_port:
        description: Relay port.
        type: int
        default: 587
      base_mail_relay_tls:
        description: Require TLS with a trusted certificate (STARTTLS; implicit on port 465).
        type: bool
        default: true
      base_mail_relay_user:
        description: Relay user; empty disables authentication.
        type: str
        default: ""
      base_mail_relay_password:
        description: Relay password.
        type: str
        no_log: true
        default: "{{ trivet_secrets.mail_relay_password | default('') }}"
      base_mail_from:
        description: Default sender; empty uses the system user at the shop's domain.
        type: str
        default: ""
      base_sysctl:
        description: Kernel settings. In a container, those outside C(net.) apply only if the host allows.
        type: dict
        default:
          net.core.somaxconn: 4096
          net.ipv4.tcp_max_syn_backlog: 4096
          net.ipv4.tcp_tw_reuse: 1
          net.ipv4.ip_local_reserved_ports: "{{ lookup('trivet.commerce.contract', 'reserved_ports') | join(',') }}"
          vm.max_map_count: 262144
          vm.overcommit_memory: 1
          vm.swappiness: 10
      base_hardening_sysctl:
        description: Kernel hardening against local users and network neighbours. Unsupported settings are skipped; C({}) sets none.
        type: dict
        default:
          dev.tty.ldisc_autoload: 0
          fs.protected_fifos: 2
          fs.protected_hardlinks: 1
          fs.protected_regular: 2
          fs.protected_symlinks: 1
          fs.suid_dumpable: 0
          kernel.dmesg_restrict: 1
          kernel.kptr_restrict: 2
          kernel.perf_event_paranoid: 3
          kernel.unprivileged_bpf_disabled: 1
          kernel.yama.ptrace_scope: 1
          net.ipv4.conf.all.accept_redirects: 0
          net.ipv4.conf.default.accept_redirects: 0
          net.ipv4.conf.default.accept_source_route: 0
          net.ipv6.conf.all.accept_redirects: 0
          net.ipv6.conf.default.accept_redirects: 0
      base_hardening_ssh:
        description:
          - Settings for C(/etc/ssh/sshd_config.d/trivet.conf); C({}) writes none. Files there that start with a digit take precedence.
          - Tunnels and bastions need local TCP forwarding.
        type: dict
        default:
          AllowAgentForwarding: "no"
          AllowTcpForwarding: local
          ClientAliveCountMax: 2
          ClientAliveInterval: 300
          Compression: "no"
          LogLevel: VERBOSE
          TCPKeepAlive: "no"
          X11Forwarding: "no"
      base_hardening_modules:
        description: Kernel modules to block. Loaded modules stay until the next boot.
        type: list
        elements: str
        default:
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
      base_hardening_units:
        description: Remove unneeded privileges from all service units, from their next start.
        type: bool
        default: true
      base_core_dumps:
        description: Allow core dumps, which can contain customer data and passwords. Applies from a service's next start.
        type: bool
        default: false
      base_login_umask:
        description: Umask of login shells; empty keeps Debian's.
        type: str
        default: "027"
      base_login_idle_minutes:
        description: Idle timeout of login shells in minutes (PCI DSS 8.2.8 requires 15); 0 disables it.
        type: int
        default: 15
      base_login_notice:
        description: Console banner before login; empty for none.
        type: str
        default: This system is private. Access is restricted to authorized persons, and recorded.
      base_lynis_exceptions:
        description: Tests to skip in C(/etc/lynis/custom.prf), with reasons. Containers also skip kernel settings outside C(net.). Lynis is not installed.
        type: dict
        default:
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
      base_firewall_public_tcp_ports:
        description: Extra TCP ports or ranges open to everyone.
        type: list
        elements: str
        default: []
      base_firewall_node_tcp_ports:
        description: Extra TCP ports or ranges open between nodes.
        type: list
        elements: str
        default: []
      base_firewall_node_udp_ports:
        description: Extra UDP ports or ranges open between nodes.
        type: list
        elements: str
        default: []
      base_firewall_client_tcp_ports:
        description: Extra TCP ports or ranges that nodes open to web nodes.
        type: list
        elements: str
        default: []
      base_firewall_monitor_networks:
        description: IPv4 networks that may query the metrics stores over plain HTTP.
        type: list
        elements: str
        default: []
      base_firewall_web_tcp_ports:
        description: Extra TCP ports or ranges that web nodes open to all nodes.
        type: list
        elements: str
        default: []
      base_hosts_extra:
        description: Extra lines for C(/etc/hosts), which the role overwrites.
        type: list
        elements: str
        default: []
      base_journal_max_mib:
        description: Disk limit of the systemd journal in MiB.
        type: int
        default: 200
      base_masked_units:
        description: Units to mask, such as unattended upgrades, which would restart services outside a rollout.
        type: list
        elements: str
        default:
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
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
