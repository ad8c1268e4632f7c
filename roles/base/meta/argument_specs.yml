---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: What every node has before its services
    description:
      - Packages of every role in one transaction, clock, kernel settings, firewall, names and the user of the shop.
      - It has no service to start, stop or drain, so only the verbs validate, install and configure.
    options: &options
      base_debian_release:
        description: Debian of the nodes. The versions of PHP, MariaDB and all other packages follow from it.
        type: str
        choices: [bookworm, trixie]
        default: trixie
      base_packages:
        description: Packages of the role itself.
        type: list
        elements: str
        default: [ca-certificates, chrony, curl, iproute2, logrotate, nftables, procps, psmisc, zstd]
      base_packages_of_roles:
        description: Packages of every other role of the play; base installs all of them in one transaction.
        type: list
        elements: str
        default: []
      base_package_files_of_roles:
        description:
          - Packages of other roles that are files on the controller, named as Debian names them.
          - They go into the same transaction where the node has no version of the package; another version is for its role to exchange.
        type: list
        elements: str
        default: []
      base_memory_minimum_mib:
        description: Memory that a node must have, in MiB.
        type: int
        default: 1500
      base_web_memory_minimum_mib:
        description: Memory that a node with nginx and PHP-FPM only (group C(trivet_web)) must have, in MiB.
        type: int
        default: 700
      base_time_sync:
        description: Whether chrony sets the clock; auto means on machines but not in containers, whose clock is their host's.
        type: str
        choices: [auto, always, never]
        default: auto
      base_ntp_servers:
        description: Time servers beside those of Debian's chrony.
        type: list
        elements: str
        default: []
      base_mail_relay_host:
        description:
          - Mail server that takes the messages of the application, a name or an address. Postfix keeps them while it is away, and listens on the
            machine's own 127.0.0.1 alone. A server on the machine itself, as a tunnel, gets them at once.
          - Empty, no message is sent on. PHP's C(mail) answers false, and the system's log says why.
        type: str
        default: ""
      base_mail_relay_port:
        description: Its port.
        type: int
        default: 587
      base_mail_relay_tls:
        description: Whether TLS is asked for (STARTTLS; on port 465 from the first byte), with a certificate that the system trusts.
        type: bool
        default: true
      base_mail_relay_user:
        description: User to log in as; empty for none.
        type: str
        default: ""
      base_mail_relay_password:
        description: The user's password.
        type: str
        no_log: true
        default: "{{ trivet_secrets.mail_relay_password | default('') }}"
      base_mail_from:
        description: Sender of messages whose program gives none; empty for the system user at the shop's domain.
        type: str
        default: ""
      base_sysctl:
        description: Kernel settings. In a container those outside of net. are set where the host allows it.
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
        description:
          - Kernel settings against an attacker who is already a user of the node, or on its network. C({}) sets none. One that the kernel
            does not have, or a container's host does not allow, is passed over.
          - C(dev.tty.ldisc_autoload), modules of line disciplines are only loaded for root; they had holes.
          - C(fs.protected_*), nobody's program follows or writes what another user laid in its way in /tmp.
          - C(fs.suid_dumpable), a program that changed its user leaves no memory behind.
          - C(kernel.dmesg_restrict) and C(kernel.kptr_restrict), addresses of the kernel are told to nobody.
          - C(kernel.perf_event_paranoid) and C(kernel.unprivileged_bpf_disabled), two large parts of the kernel are for root alone.
          - C(kernel.yama.ptrace_scope), a process of the application cannot read the memory of another one.
          - C(accept_redirects) and C(accept_source_route), no neighbour on the network changes where packets go.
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
          - Settings of the SSH daemon, in C(/etc/ssh/sshd_config.d/trivet.conf). C({}) writes none. They are checked together with all others
            before they are written. None is about who logs in, by what, or on which port.
          - A file of yours in that folder wins when its name begins with a number.
          - C(AllowAgentForwarding), root of a node could use the keys of whoever is logged in.
          - C(AllowTcpForwarding), C(local) is what Trivet's tunnels and a bastion need; nobody opens a port on a node for the outside.
          - C(ClientAliveInterval), C(ClientAliveCountMax) and C(TCPKeepAlive), a connection that is gone ends after ten minutes, asked within
            the encryption, where nobody else can answer.
          - C(Compression), its code is not within reach; C(X11Forwarding), a node has no display.
          - C(LogLevel), the log says which key logged in.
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
        description:
          - Modules that the kernel does not load any more; one that is loaded stays until the next boot.
          - Protocols and file systems that no node speaks. The kernel would load them for any user who asks, with their holes.
          - Storage by USB and FireWire, by which a visitor of the data centre copies a database, or reads memory.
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
        description:
          - Whether every unit of a service, Trivet's own and those of packages, loses the rights that none of them needs. What one alone can do
            without stands in its own unit.
          - A service takes a change when it starts the next time.
        type: bool
        default: true
      base_core_dumps:
        description:
          - Whether a program that crashes leaves its memory in a file. That of the database or of PHP has customers' data and passwords.
          - Services take a change when they start the next time.
        type: bool
        default: false
      base_login_umask:
        description: Umask of people's login shells, so that what they leave is not for everybody to read. Empty for Debian's. Services have their own.
        type: str
        default: "027"
      base_login_idle_minutes:
        description: Minutes after which a login shell ends that only waits at its prompt (PCI DSS 8.2.8 asks for 15). 0 for never.
        type: int
        default: 15
      base_login_notice:
        description: What the console says before a login, instead of the system's name and version. Empty, it says nothing.
        type: str
        default: This system is private. Access is restricted to authorized persons, and recorded.
      base_lynis_exceptions:
        description:
          - What C(lynis) is not to count, each with the reason that an auditor reads in C(/etc/lynis/custom.prf). Nothing of it is installed or
            run. In a container, kernel settings outside of C(net.) are left out too, since they are the host's.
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
        description: Further TCP ports and ranges, beside those of the services, that are open to everyone.
        type: list
        elements: str
        default: []
      base_firewall_node_tcp_ports:
        description: Further TCP ports and ranges that are open between the nodes.
        type: list
        elements: str
        default: []
      base_firewall_node_udp_ports:
        description: Further UDP ports and ranges that are open between the nodes.
        type: list
        elements: str
        default: []
      base_firewall_client_tcp_ports:
        description: Further TCP ports and ranges of the nodes that are open to web nodes.
        type: list
        elements: str
        default: []
      base_firewall_monitor_networks:
        description: IPv4 networks of your Prometheus or Grafana. They may reach the stores of metrics, by HTTP without TLS.
        type: list
        elements: str
        default: []
      base_firewall_web_tcp_ports:
        description: Further TCP ports and ranges of a web node that are open to the nodes and to other web nodes.
        type: list
        elements: str
        default: []
      base_hosts_extra:
        description: More lines for /etc/hosts, which the role owns.
        type: list
        elements: str
        default: []
      base_journal_max_mib:
        description: Disk space for the journal, in MiB.
        type: int
        default: 200
      base_masked_units:
        description: >-
          Units that must never start. Unattended upgrades restart what a rotation has to restart. PHP's sessions are in
          Redis, and Debian looks for old ones in files twice an hour, on all nodes in the same second.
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
    short_description: The input of the role, checked before anything is touched
    options: *options
