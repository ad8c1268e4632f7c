---
# SPDX-License-Identifier: GPL-3.0-or-later
__search_unit: "{{ search_engine }}.service"
__search_folder: "/etc/{{ search_engine }}"
__search_drop_in: "/etc/systemd/system/{{ __search_unit }}.d/trivet.conf"
# JAVA_HOME of OpenSearch's start script: templates/java.j2.
__search_java: /usr/local/lib/trivet-search
__search_marker: /etc/trivet/pending-restart/search
# The agent's flag from tasks/disable.yml. It records who must enable the unit again.
__search_disabled: "/var/lib/trivet/disabled-units/{{ search_engine }}"
# Records that this node has joined a cluster. Stored with the data, so both are lost together.
__search_formed: "/var/lib/{{ search_engine }}/trivet-cluster"
# On tmpfs, so the list of initial nodes never survives a reboot.
__search_formation: /run/trivet-search.env
# Exists from tasks/start_async.yml until tasks/start.yml completes. Its settings apply only to that start.
__search_begun: "/run/systemd/system/{{ __search_unit }}.d/trivet-begun.conf"
__search_package_cache: /var/cache/trivet
__search_keyring: /etc/apt/keyrings/trivet-search.asc

# Prefixes that turn a line into a comment on larger nodes. The line stays, so that the agent can switch it after a resize.
__search_if_small: "{{ '' if search_heap_mib | int < 1024 else '#' }}"
__search_if_one_cpu: "{{ '' if search_cpus | int == 1 else '#' }}"

__search_nodes: "{{ groups['trivet_nodes'] }}"
# Single-node discovery admits no other node without a restart, so a server that is meant to grow does not use it.
__search_single: "{{ __search_nodes | length == 1 and lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp' }}"
# A single node has nowhere to place a replica.
__search_copies: "{{ 0 if __search_nodes | length == 1 else 1 }}"
# A tenth of the fault detection time. The engine accepts twice this value only up to 300.
__search_keepalive_seconds: >-
  {{ [150, (search_fault_detection_timeout | community.general.to_seconds * search_fault_detection_retries | int / 10) | round(0, 'ceil') | int] | min }}
__search_url: "http://{{ trivet_address }}:{{ search_http_port }}"
__search_curl: "curl --noproxy '*' --silent --show-error --fail --max-time 60 --header 'Content-Type: application/json'"

# Results of tasks/look.yml: the unit's state, "enabled", "formed", "begun", "map_count <number>".
__search_active: >-
  {{ __search_look.stdout_lines | intersect(['active', 'activating', 'deactivating', 'reloading']) | length > 0 }}
__search_settled: >-
  {{ ['active', 'enabled', 'formed'] is subset(__search_look.stdout_lines) and 'begun' not in __search_look.stdout_lines }}
__search_mmap: >-
  {{ search_mmap == 'always'
     or (search_mmap == 'auto'
         and __search_look.stdout | regex_search('(?m)^map_count (\d+)$', '\1') | default(['0'], true) | first | int >= 262144) }}

__search_installed: "{{ (ansible_facts['packages'] | default({}))[search_engine] | default('') | string }}"
# Strip the Debian revision, as in 2.19.4-1.
__search_installed_version: "{{ __search_installed.split('-') | first }}"
__search_is_wanted: "{{ __search_installed_version == search_version }}"
__search_is_older: "{{ __search_installed != '' and __search_installed_version is version(search_version, '<') }}"
# An engine cannot read data written by a newer version.
__search_is_newer: "{{ __search_installed != '' and __search_installed_version is version(search_version, '>') }}"
# The Java versions that packages from packaging/search support. Vendor packages include their own.
__search_runs_on: >-
  {{ {'elasticsearch': ['17'], 'opensearch': ['21'] if search_version is version('3.0', '>=') else ['17', '21']}[search_engine] }}
