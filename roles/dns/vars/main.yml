---
# SPDX-License-Identifier: GPL-3.0-or-later
__dns_settings_file: "{{ lookup('trivet.commerce.contract', 'dns_settings_file') }}"
__dns_watcher_unit: /etc/systemd/system/trivet-dns.service
__dns_drop_in: /etc/systemd/system/gdnsd.service.d/trivet.conf
__dns_zones: /etc/gdnsd/zones
__dns_addresses_file: "{{ lookup('trivet.commerce.contract', 'dns_addresses_file') }}"
__dns_all_addresses: /etc/gdnsd/trivet-addresses
__dns_serves: "{{ dns_enabled | bool and dns_publisher == 'gdnsd' }}"
__dns_units: "{{ ['trivet-dns.service'] + (['gdnsd.service'] if dns_publisher == 'gdnsd' else []) }}"
__dns_balanced: "{{ lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'balancer' }}"

__dns_zone: "{{ [dns_zone] | trivet.commerce.host_names | first }}"
__dns_given_names: "{{ dns_names | trivet.commerce.host_names }}"
__dns_names: "{{ (([__dns_zone] if dns_publisher == 'gdnsd' else []) + __dns_given_names) | unique }}"
__dns_moving: "{{ [] if __dns_balanced else trivet_gateway_addresses | default([]) }}"
__dns_fixed: "{{ (trivet_balancer_addresses | default([]) if __dns_balanced else []) + dns_further_addresses | list }}"
# Edge addresses by DNS name.
__dns_edges: "{{ groups['trivet_edge'] | default([]) | sort | map('extract', hostvars) | trivet.commerce.edges_by_name }}"
__dns_run_files: "{{ [__dns_addresses_file] + __dns_edges | map('regex_replace', '^', __dns_addresses_file ~ '.') | list }}"
__dns_servers: "{{ range(1, __dns_moving | length + 1) | map('regex_replace', '^', 'ns') | product([__dns_zone]) | map('join', '.') | list }}"

__dns_settings:
  # A lab uses a real shop's inventory and must not point that shop's names at itself.
  publisher: "{{ '' if trivet_lab | default('') and dns_publisher != 'gdnsd' and not dns_write_from_lab | bool else dns_publisher }}"
  zone: "{{ __dns_zone }}"
  names: "{{ __dns_names }}"
  ttl_seconds: "{{ dns_ttl_seconds | int }}"
  moving: "{{ __dns_moving }}"
  fixed: "{{ __dns_fixed }}"
  edges: "{{ __dns_edges }}"
  secret: "{{ trivet_secrets.dns_secret }}"
  server: "{{ dns_update_server }}"
  server_port: "{{ dns_update_port | int }}"
  key_name: "{{ dns_key_name }}"
  key_algorithm: "{{ dns_key_algorithm }}"
  key_secret: "{{ dns_key_secret }}"
  command: "{{ dns_command }}"
  command_environment: "{{ dns_command_environment }}"

# gdnsd can validate only a whole directory. The included address files may not exist yet, so use a placeholder.
__dns_check: >-
  sh -ec 'folder=$(mktemp -d); trap "rm -r $folder" EXIT; mkdir $folder/zones;
  echo "@ A 127.0.0.1" > $folder/one; sed "s|{{ __dns_addresses_file }}[^ ]*|$folder/one|" "$0" > "$folder/$1";
  ! command -v gdnsd || gdnsd -c $folder checkconf' %s

__dns_server_files:
  - {src: config.j2, dest: /etc/gdnsd/config, validate: "{{ __dns_check }} config"}
  - {src: zone.j2, dest: "{{ __dns_zones }}/{{ __dns_zone }}", validate: "{{ __dns_check }} zones/{{ __dns_zone }}"}
  - {src: addresses.j2, dest: "{{ __dns_all_addresses }}"}
  - {src: gdnsd.conf.j2, dest: "{{ __dns_drop_in }}"}
  - {src: dns-challenge.sh.j2, dest: "{{ lookup('trivet.commerce.contract', 'dns_challenge_program') }}", mode: "0755"}

__dns_patterns:
  zone: '(?=.{1,237}\Z)((?!-)[a-z0-9-]{1,63}(?<!-)(\.|\Z)){2,}(?<![.0-9])\Z'
  name: '(?=.{1,253}\Z)(\*\.)?((?!-)[a-z0-9-]{1,63}(?<!-)(\.|\Z))+(?<!\.)\Z'
  in_zone: '(.+\.)?{{ __dns_zone | regex_escape }}\Z'
  address: '(?!0\.|127\.)((25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])(\.|\Z)){4}(?<!\.)\Z'
  server: '[A-Za-z0-9:][A-Za-z0-9.:-]*\Z'
  key_name: '[A-Za-z0-9_][A-Za-z0-9_.-]*\Z'
  base64: '(?=.)([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?\Z'
  variable: '[A-Za-z_][A-Za-z0-9_]*\Z'
__dns_has_zone: "{{ __dns_zone is match(__dns_patterns.zone) }}"
__dns_checks:
  - passes: "{{ __dns_has_zone }}"
    message: set dns_zone to the name of a zone, such as edge.shop.example
  - passes: >-
      {{ dns_names is sequence and dns_names is not string and dns_names | length <= 50
         and __dns_given_names | reject('match', __dns_patterns.name) | list == []
         and (not __dns_has_zone or __dns_given_names | reject('match', __dns_patterns.in_zone) | list == []) }}
    message: dns_names must be a list of at most 50 fully qualified host names in dns_zone
  - passes: "{{ dns_publisher == 'gdnsd' or dns_names | default([], true) | length + __dns_edges | length > 0 }}"
    message: set dns_names to the names whose A records the nodes may replace
  - passes: "{{ dns_publisher != 'gdnsd' or dns_names is not sequence or __dns_given_names | intersect(__dns_servers) == [] }}"
    message: remove the name servers (ns1, ns2 …) from dns_names
  - passes: >-
      {{ __dns_edges | reject('match', __dns_patterns.zone) | list == [] and __dns_edges | intersect(__dns_names + __dns_servers) == []
         and (not __dns_has_zone or __dns_edges | reject('match', __dns_patterns.in_zone) | list == []) }}
    message: edge_names must be a list of host names in dns_zone, other than dns_names, the name servers and the zone itself
  - passes: >-
      {{ __dns_edges.values() | flatten | reject('match', __dns_patterns.address) | list == []
         and __dns_edges.values() | flatten | intersect(__dns_moving + __dns_fixed) == [] }}
    message: set edge_address of each edge with edge_names to its public IPv4 address, and keep it out of dns_further_addresses
  - passes: "{{ dns_publisher != 'gdnsd' or not __dns_balanced }}"
    message: gdnsd needs gateway addresses, which nodes behind a load balancer do not have; set dns_publisher to rfc2136 or command
  - passes: "{{ dns_ttl_seconds | string is match('[0-9]+$') and 5 <= dns_ttl_seconds | int <= 3600 }}"
    message: dns_ttl_seconds must be between 5 and 3600
  - passes: >-
      {{ dns_further_addresses is sequence and dns_further_addresses is not string and dns_further_addresses | length <= 16
         and dns_further_addresses | map('string') | reject('match', __dns_patterns.address) | list == []
         and (__dns_moving + __dns_fixed) | unique | length == (__dns_moving + __dns_fixed) | length }}
    message: dns_further_addresses must be a list of at most 16 unique IPv4 addresses, excluding gateway and load balancer addresses
  - passes: "{{ dns_publisher != 'rfc2136' or (dns_update_server | string is match(__dns_patterns.server) and 0 < dns_update_port | int < 65536) }}"
    message: set dns_update_server to the name or address of the zone's primary server, and dns_update_port to its port
  - passes: "{{ dns_publisher != 'rfc2136' or dns_key_name | default('', true) | string is match(__dns_patterns.key_name) }}"
    message: set dns_key_name to the name of the TSIG key
  - passes: "{{ dns_publisher != 'rfc2136' or (dns_key_secret is string and dns_key_secret is match(__dns_patterns.base64)) }}"
    message: set dns_key_secret to the secret of the TSIG key, in base64
  - passes: "{{ dns_publisher != 'command' or (dns_command is string and dns_command | trim != '') }}"
    message: set dns_command to a shell script, as a single string
  - passes: "{{ dns_command_environment is mapping and dns_command_environment | map('string') | reject('match', __dns_patterns.variable) | list == [] }}"
    message: dns_command_environment must be a mapping of environment variables
  - passes: "{{ trivet_secrets.dns_secret | default('') | length >= 16 }}"
    message: trivet_secrets.dns_secret must have at least 16 characters; trivet converge generates it
__dns_complaints: "{{ __dns_checks | rejectattr('passes') | map(attribute='message') | list }}"
