---
# SPDX-License-Identifier: GPL-3.0-or-later
# All machines that run part of the shop, sorted. Web nodes that are being removed are excluded.
__base_web_hosts: "{{ groups['trivet_web'] | default([]) | difference(groups['trivet_web_leaving'] | default([])) | sort }}"
__base_hosts: "{{ (groups['trivet_nodes'] + __base_web_hosts) | sort }}"
__base_web_only: "{{ inventory_hostname not in groups['trivet_nodes'] }}"
__base_addresses: "{{ __base_hosts | map('extract', hostvars, 'trivet_address') | list }}"

# The application requests its own pages by domain, even before DNS points here. A node resolves the domains to its own HAProxy.
# A web node has no public frontend and uses a gateway address or the load balancer. base_hosts_extra takes precedence.
__base_shop_names: >-
  {{ trivet_domains | default([]) | select('match', '^[A-Za-z0-9.-]+$')
     | reject('in', ['localhost'] + __base_hosts + (base_hosts_extra | map('split') | flatten)) | list }}
__base_shop_address: >-
  {{ (trivet_gateway_addresses | default([]) + trivet_balancer_addresses | default([])) | first | default(__base_addresses | first)
     if __base_web_only else trivet_address }}

# Results of tasks/look.yml.
__base_in_container: "{{ 'container' in __base_look.stdout_lines }}"
__base_clock_is_set_here: >-
  {{ base_time_sync == 'always' or (base_time_sync == 'auto' and not __base_in_container) }}
# The number of nodes at the last converge; empty on a new machine.
__base_members: "{{ __base_look.stdout | regex_findall('(?m)^members ([0-9]+)$') | join }}"
# The actual SSH ports. Allowing only the port in the service spec could lock everyone out.
__base_ssh_ports: "{{ __base_look.stdout | regex_findall('(?m)^ssh ([0-9]+)$') }}"
__base_missing_packages: >-
  {{ (base_packages + __base_mail_packages + base_packages_of_roles + __base_application.packages | default([]))
    | unique | difference(ansible_facts['packages'].keys() | list) }}
# Debian names a file package_version_architecture.deb.
__base_missing_package_files: >-
  {{ base_package_files_of_roles
     | zip(base_package_files_of_roles | map('basename') | map('split', '_') | map('first'))
     | rejectattr(1, 'in', ansible_facts['packages'].keys() | list) | map('first') | list }}
__base_package_cache: /var/cache/trivet

# php_source and database_source.
__base_sources: "{{ lookup('trivet.commerce.package_sources') }}"
__base_has_sources: "{{ php_source | default(none) is truthy or database_source | default(none) is truthy }}"

# These must exist before the first package is installed.
__base_package_policy:
  - {src: policy-rc.d.j2, dest: /usr/sbin/policy-rc.d, mode: "0755"}
  - {src: apt.conf.j2, dest: /etc/apt/apt.conf.d/60trivet}

# The reload that each changed file triggers. __base_reloads runs them in order.
__base_pending:
  - {path: ^/etc/systemd/system/, reload: systemd}
  - {path: ^/etc/sysusers.d/, reload: systemd-sysusers}
  - {path: ^/etc/tmpfiles.d/, reload: systemd-tmpfiles}
  - {path: ^/etc/hostname$, reload: hostname}
  - {path: ^/etc/sysctl.d/, reload: systemd-sysctl}
  - {path: ^/etc/systemd/system.conf.d/, reload: systemd-defaults}
  - {path: ^/etc/ssh/, reload: ssh}
  - {path: ^/etc/systemd/journald.conf.d/, reload: systemd-journald}
  - {path: ^/etc/systemd/logind.conf.d/, reload: systemd-logind}
  - {path: ^/etc/chrony/, reload: chrony}
  - {path: ^/etc/nftables.conf$, reload: nftables}
  - {path: ^/etc/postfix/, reload: postfix}
__base_reloads:
  - name: systemd
    script: |
      systemctl daemon-reload
      for unit in {{ __base_masked | join(' ') }}; do systemctl stop $unit; systemctl reset-failed $unit; done 2>/dev/null || :
  - {name: systemd-sysusers, script: systemd-sysusers /etc/sysusers.d/trivet.conf}
  - {name: systemd-tmpfiles, script: systemd-tmpfiles --create /etc/tmpfiles.d/trivet.conf}
  - {name: hostname, script: hostname --file /etc/hostname}
  - {name: systemd-sysctl, script: /lib/systemd/systemd-sysctl /etc/sysctl.d/60-trivet.conf}
  - {name: systemd-defaults, script: systemctl daemon-reload}
  # Debian's unit validates the settings first, so the daemon keeps the old ones if the new ones are invalid.
  - {name: ssh, script: systemctl try-reload-or-restart ssh.service}
  - {name: systemd-journald, verb: restart}
  - {name: systemd-logind, verb: restart}
  - {name: chrony, verb: restart}
  - "{{ __base_reload_of_firewall }}"
  - "{{ __base_reload_of_mail }}"
# Also reload if the firewall is not loaded, even when no file has changed.
__base_reload_of_firewall:
  name: nftables
  script: systemctl reload-or-restart nftables.service
  force: "{{ 'firewall' not in __base_look.stdout_lines }}"
# Likewise if Postfix is not running.
__base_reload_of_mail:
  name: postfix
  script: systemctl --quiet enable postfix.service; systemctl reload-or-restart postfix.service
  force: "{{ __base_mail_queued and 'queue' not in __base_look.stdout_lines }}"

# One hardening drop-in. It applies to all "trivet-" units by prefix, and is symlinked into the other units.
__base_units_hardened: /etc/systemd/system/trivet-.service.d/hardening.conf
__base_unit_folders: >-
  {{ lookup('trivet.commerce.contract', 'units') | reject('match', '^trivet-')
     | map('regex_replace', '^php-fpm$', 'php' ~ lookup('trivet.commerce.contract', 'php_fpm_version') ~ '-fpm')
     | map('regex_replace', '^(.*)$', '/etc/systemd/system/\1.service.d') | sort }}

__base_directories: "{{ __base_own_directories + (__base_unit_folders + __base_networkd_folders) | map('community.general.dict_kv', 'path') | list }}"
__base_own_directories:
  - {path: /etc/trivet}
  - {path: /etc/trivet/pending-reload}
  - {path: /etc/trivet/pending-restart}
  - {path: /var/lib/trivet}
  - {path: /etc/nftables.d}
  - {path: /etc/needrestart}
  - {path: /etc/needrestart/conf.d}
  - {path: /etc/sysusers.d}
  - {path: /etc/systemd/journald.conf.d}
  - {path: /etc/systemd/logind.conf.d}
  - {path: /etc/systemd/networkd.conf.d}
  - {path: /etc/systemd/system/nftables.service.d}
  - {path: /etc/systemd/system.conf.d}
  - {path: "{{ __base_units_hardened | dirname }}"}
  - {path: /etc/systemd/coredump.conf.d}
  - {path: /etc/security/limits.d}
  - {path: /etc/modprobe.d}
  - {path: /etc/lynis}

# These files change when a web node is added or removed (tasks/members.yml).
__base_member_files: >-
  {{ __base_own_member_files
     + ([{'src': 'hosts.j2', 'dest': __base_cloud_init_hosts}] if 'cloud-init' in __base_look.stdout_lines else []) }}
# With manage_etc_hosts, cloud-init writes /etc/hosts from this file at every boot.
__base_cloud_init_hosts: /etc/cloud/templates/hosts.debian.tmpl
__base_own_member_files:
  - {src: hosts.j2, dest: /etc/hosts}
  - {src: nftables.conf.j2, dest: /etc/nftables.conf, mode: "0640", validate: nft --check --file %s}

# When systemd-networkd starts, as after an upgrade, it removes foreign configuration: mesh routes and gateway addresses.
__base_networkd_folders: "{{ __base_look.stdout | regex_findall('(?m)^networkd (.+)$') | map('regex_replace', '(.+)', '/etc/systemd/network/\\1.d') | list }}"
__base_networkd_drop_in: {content: "[Network]\nKeepConfiguration=static\n"}
__base_networkd_files: >-
  {{ __base_networkd_folders | map('regex_replace', '$', '/trivet.conf') | map('community.general.dict_kv', 'dest')
     | map('combine', __base_networkd_drop_in) | list }}

__base_files:
  - {content: "[Network]\nManageForeignRoutingPolicyRules=no\nManageForeignRoutes=no\n", dest: /etc/systemd/networkd.conf.d/trivet.conf}
  - {src: hardening.service.conf.j2, dest: "{{ __base_units_hardened }}"}
  - {src: needrestart.conf.j2, dest: /etc/needrestart/conf.d/trivet.conf}
  - {src: sysusers.conf.j2, dest: /etc/sysusers.d/trivet.conf}
  - {src: tmpfiles.conf.j2, dest: /etc/tmpfiles.d/trivet.conf}
  - {content: "{{ inventory_hostname }}\n", dest: /etc/hostname}
  - {src: sysctl.conf.j2, dest: /etc/sysctl.d/60-trivet.conf}
  - {src: journald.conf.j2, dest: /etc/systemd/journald.conf.d/trivet.conf}
  - {src: logind.conf.j2, dest: /etc/systemd/logind.conf.d/trivet.conf}
  - {src: nftables.service.conf.j2, dest: /etc/systemd/system/nftables.service.d/trivet.conf}

# Each file is written if wanted, and removed otherwise.
__base_hardening:
  - wanted: "{{ base_hardening_modules | length > 0 }}"
    file: {src: modprobe.conf.j2, dest: /etc/modprobe.d/trivet.conf}
  - wanted: "{{ base_login_umask | length > 0 or base_login_idle_minutes | int > 0 or not base_core_dumps | bool }}"
    file: {src: profile.sh.j2, dest: /etc/profile.d/trivet.sh}
  - wanted: "{{ base_login_notice | length > 0 }}"
    file: {content: "{{ base_login_notice }}\n", dest: /etc/issue}
  - wanted: "{{ base_lynis_exceptions | length > 0 }}"
    file: {src: lynis.prf.j2, dest: /etc/lynis/custom.prf}
  # Disable core dumps for logins, for services, and in systemd-coredump.
  - wanted: "{{ not base_core_dumps | bool }}"
    file: {content: "* - core 0\n", dest: /etc/security/limits.d/trivet.conf}
  - wanted: "{{ not base_core_dumps | bool }}"
    file: {content: "[Manager]\nDefaultLimitCORE=0\n", dest: /etc/systemd/system.conf.d/trivet.conf}
  - wanted: "{{ not base_core_dumps | bool }}"
    file: {content: "[Coredump]\nStorage=none\nProcessSizeMax=0\n", dest: /etc/systemd/coredump.conf.d/trivet.conf}
  # sshd uses the first value of a setting, and reads this file before Debian's own settings.
  - wanted: "{{ base_hardening_ssh | length > 0 and __base_ssh_ports | length > 0 }}"
    file:
      src: sshd.conf.j2
      dest: /etc/ssh/sshd_config.d/trivet.conf
      validate: sh -c 'mkdir -p /run/sshd && cat %s /etc/ssh/sshd_config | /usr/sbin/sshd -t -f /dev/stdin'
__base_hardening_files: "{{ __base_hardening | selectattr('wanted') | map(attribute='file') | list }}"
__base_hardening_absent: "{{ __base_hardening | rejectattr('wanted') | map(attribute='file.dest') | list }}"

# Postfix queues mail while the relay is unreachable. A relay on localhost, such as a tunnel, receives mail directly.
__base_mail_queued: "{{ base_mail_relay_host | length > 0 and base_mail_relay_host is not match('^(localhost$|127\\.|::1$)') }}"
__base_mail_packages: >-
  {{ ['msmtp', 'postfix', 'libsasl2-modules'] if __base_mail_queued else ['msmtp', 'msmtp-mta'] if base_mail_relay_host else [] }}
# Postfix's sendmail needs setgid, which application processes may not use, so it would hang. This wrapper uses SMTP.
__base_sendmail: {src: sendmail.j2, dest: /usr/sbin/sendmail, mode: "0755"}
__base_sendmail_of_postfix: /usr/sbin/sendmail.postfix
# The application's group must read this file to send mail. The GID is numeric because on a new machine the group does not exist yet.
__base_msmtp_file: {src: msmtprc.j2, dest: /etc/msmtprc, mode: "0640", group: "{{ trivet_application.gid | string }}"}
__base_postfix_files:
  - "{{ __base_sendmail }}"
  - {src: postfix-master.cf.j2, dest: /etc/postfix/master.cf}
  - {src: postfix-relay.j2, dest: /etc/postfix/trivet-relay, mode: "0600"}
  - src: postfix-main.cf.j2
    dest: /etc/postfix/main.cf
    validate: sh -c 'd=$(mktemp -d) && cp %s $d/main.cf && touch $d/master.cf && postconf -c $d -h relayhost; code=$?; rm -r $d; exit $code'
__base_mail_files: >-
  {{ ([__base_msmtp_file] if base_mail_relay_host else []) + (__base_postfix_files if __base_mail_queued else []) }}
# The brackets disable the MX lookup and allow an IPv6 address.
__base_mail_relay: "[{{ base_mail_relay_host }}]:{{ base_mail_relay_port }}"
__base_mail_domain: "{{ trivet_domains | default([]) | first | default(inventory_hostname) }}"

__base_ntp_files: "{{ [{'src': 'chrony.sources.j2', 'dest': '/etc/chrony/sources.d/trivet.sources'}] if base_ntp_servers else [] }}"

__base_masked: "{{ base_masked_units + ([] if __base_clock_is_set_here else ['chrony.service']) }}"
# Mask and enable units with symlinks, which are written with the files and need no extra execution.
__base_links: >-
  {{ (__base_masked | map('regex_replace', '^(.*)$', '/etc/systemd/system/\1')
      | map('community.general.dict_kv', 'path')
      | map('combine', {'target': '/dev/null'}) | list)
     + [{'path': '/etc/systemd/system/sysinit.target.wants/nftables.service',
         'target': '/lib/systemd/system/nftables.service'}]
     + (__base_unit_folders | map('regex_replace', '$', '/hardening.conf') | map('community.general.dict_kv', 'path')
        | map('combine', {'target': __base_units_hardened}) | list) }}

# The application description (docs/reference/application.md), and its paths for validation.
__base_application: "{{ trivet_application | default({}) }}"
__base_application_missing: >-
  {{ ['name', 'user', 'uid', 'gid', 'home', 'document_root', 'socket', 'front_controller', 'entry_points', 'health_page']
     | difference(__base_application.keys() | list) }}
__base_application_paths: >-
  {{ (['home', 'document_root', 'socket', 'health_page', 'log_directory'] | select('in', __base_application)
      | map('extract', __base_application) | list)
     + (__base_application.locations | default([]) | map(attribute='path') | list)
     + (__base_application.locations | default([]) | map(attribute='fallback') | list)
     + (__base_application.denied | default([])) }}
__base_application_no_paths: "{{ __base_application_paths | reject('match', '^/[A-Za-z0-9_./-]*$') | list }}"
__base_application_ids: "{{ [__base_application.uid | default(1), __base_application.gid | default(1)] | map('string') | list }}"
__base_application_no_secrets: "{{ __base_application.secrets | default([]) | reject('in', trivet_secrets) | list }}"

__base_balancer_words: "{{ [trivet_balancer_addresses | default([]), trivet_balancer_networks | default([])] }}"
__base_balancer_fits: >-
  {{ not trivet_gateway_addresses | default([])
     and __base_balancer_words | reject('string') | select | list | length == 2
     and __base_balancer_words | flatten | trivet.commerce.no_networks == []
     and __base_balancer_words | flatten | select('search', ':|/0+$|/0[.]') | list == [] }}

__base_system: "{{ ansible_facts['distribution'] }} {{ ansible_facts['distribution_major_version'] }}"
# The checks of tasks/validate.yml, with their error messages.
__base_checks:
  - passes: >-
      {{ __base_system == 'Debian ' ~ lookup('trivet.commerce.contract', 'debian_version')
         and base_debian_release == lookup('trivet.commerce.contract', 'base_debian_release') }}
    message: "the node runs {{ __base_system }}, but base_debian_release is {{ base_debian_release }}"
  - passes: "{{ groups['trivet_nodes'] | length in [1, 3] }}"
    message: "the group trivet_nodes must have one or three nodes, not {{ groups['trivet_nodes'] | length }}"
  - passes: "{{ groups['trivet_nodes'] | length == 1 or lookup('trivet.commerce.contract', 'trivet_gateway_mode') != 'direct' }}"
    message: trivet_gateway_mode direct is for one node
  # A node that is configured as the only one would form a second database cluster.
  - passes: "{{ __base_members in ['', groups['trivet_nodes'] | length | string] or trivet_growing | default(false) }}"
    message: >-
      the node was set up as one of {{ __base_members }}, but trivet_nodes has {{ groups['trivet_nodes'] | length }}: use the current
      inventory; only `trivet grow` adds nodes
  - passes: "{{ 'growing' not in __base_look.stdout_lines or trivet_growing | default(false) }}"
    message: "`trivet grow` is unfinished: run it with --resume or --abort"
  - passes: "{{ __base_addresses | unique | length == __base_addresses | length }}"
    message: "two nodes have the same trivet_address ({{ __base_addresses | join(', ') }})"
  - passes: "{{ __base_hosts | map('split', '.') | map('first') | unique | length == __base_hosts | length }}"
    message: "two nodes have the same short hostname ({{ __base_hosts | join(', ') }})"
  - passes: "{{ 'address ' ~ trivet_address in __base_look.stdout_lines }}"
    message: "no interface of this node has its trivet_address {{ trivet_address }}"
  - passes: "{{ ansible_facts['memtotal_mb'] >= (base_web_memory_minimum_mib if __base_web_only else base_memory_minimum_mib) }}"
    message: >-
      the node has {{ ansible_facts['memtotal_mb'] }} MiB of memory, but {{ 'base_web_memory_minimum_mib is ' ~ base_web_memory_minimum_mib
      if __base_web_only else 'base_memory_minimum_mib is ' ~ base_memory_minimum_mib }}
  - passes: "{{ lookup('trivet.commerce.contract', 'trivet_gateway_mode') != 'balancer' or __base_balancer_fits }}"
    message: >-
      with trivet_gateway_mode balancer, trivet_balancer_addresses must be a list of IPv4 addresses, trivet_balancer_networks must be
      a list of IPv4 networks other than 0.0.0.0/0, and trivet_gateway_addresses must be unset
  - passes: >-
      {{ base_firewall_monitor_networks is not string and base_firewall_monitor_networks | trivet.commerce.no_networks == []
         and base_firewall_monitor_networks | select('search', ':') | list == [] }}
    message: "base_firewall_monitor_networks must be a list of IPv4 networks, such as 198.51.100.7/32"
  - passes: "{{ __base_application_missing | length == 0 }}"
    message: "trivet_application is missing {{ __base_application_missing | join(', ') }} (docs/reference/application.md)"
  - passes: >-
      {{ __base_application.name | default('x') is match('^[a-z][a-z0-9-]{0,31}$')
         and __base_application.user | default('x') is match('^[a-z_][a-z0-9_-]{0,31}$') }}
    message: "trivet_application.name and trivet_application.user must be simple lowercase names"
  - passes: "{{ __base_application_ids | reject('match', '^[1-9][0-9]{0,8}$') | length == 0 }}"
    message: "trivet_application.uid and trivet_application.gid must be positive integers"
  - passes: "{{ __base_application_no_paths | length == 0 }}"
    message: "trivet_application has values that are not valid absolute paths: {{ __base_application_no_paths | join(', ') }}"
  - passes: "{{ __base_application.entry_points | default([]) | reject('match', '^[a-z0-9_/]+$') | length == 0 }}"
    message: "trivet_application.entry_points must be PHP files below the document root, without .php"
  - passes: "{{ __base_application.front_controller | default('x') in __base_application.entry_points | default(['x']) }}"
    message: "trivet_application.front_controller must be one of the entry_points"
  - passes: "{{ __base_application.mounts | default([]) | select('match', '^/|^$|.*(^|/)\\.\\.?(/|$)') | length == 0 }}"
    message: "trivet_application.mounts must be directories relative to the shared volume"
  - passes: "{{ base_login_umask is match('^(0?[0-7]{3})?$') }}"
    message: "base_login_umask must be empty or three octal digits, such as \"027\""
  - passes: "{{ base_hardening_modules | reject('match', '^[a-z0-9_-]+$') | length == 0 }}"
    message: "base_hardening_modules must be a list of kernel module names"
  - passes: "{{ not (base_mail_relay_user and not base_mail_relay_password) }}"
    message: "base_mail_relay_user needs trivet_secrets.mail_relay_password"
  - passes: "{{ not (base_mail_relay_user and not base_mail_relay_tls | bool) }}"
    message: "base_mail_relay_user without base_mail_relay_tls would send the password in the clear"
  - passes: "{{ base_mail_relay_host is match('^[A-Za-z0-9.:-]*$') }}"
    message: "base_mail_relay_host must be a host name or an IP address"
  - passes: "{{ __base_application_no_secrets | length == 0 }}"
    message: "trivet_secrets is missing secrets listed in trivet_application.secrets: {{ __base_application_no_secrets | join(', ') }}"
  - passes: >-
      {{ (['user'] + __base_application_ids) | join(' ') in __base_look.stdout_lines
         or __base_look.stdout is not search('(?m)^user ') }}
    message: "the user of trivet_application has a different UID or GID on this node; they must match the files on the shared volume"
__base_problems: "{{ (query('trivet.commerce.former_names') + __base_checks | rejectattr('passes')) | map(attribute='message') | list }}"
