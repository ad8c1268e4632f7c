---
# SPDX-License-Identifier: GPL-3.0-or-later
search_engine: "{{ lookup('trivet.commerce.contract', 'search_engine') }}"
search_version: "{{ lookup('trivet.commerce.contract', 'search_version') }}"
search_packages: >-
  {{ ['openjdk-' ~ lookup('trivet.commerce.contract', 'search_java_version') ~ '-jre-headless']
     if search_repository_local_directory else [] }}

# The package comes from this controller directory (packaging/search/build), or from the vendor's apt repository if it is empty.
search_repository_local_directory: ""
# The newest build of search_version in that directory.
search_package_files: >-
  {{ (lookup('ansible.builtin.fileglob',
             search_repository_local_directory ~ '/' ~ search_engine ~ '_' ~ search_version ~ '-*.deb', wantlist=true)
      | community.general.version_sort | list)[-1:]
     if search_repository_local_directory else [] }}
search_repository_source: >-
  {{ {'opensearch': 'https://artifacts.opensearch.org/releases/bundle/opensearch/' ~ search_version.split('.')[0] ~ '.x/apt',
      'elasticsearch': 'https://artifacts.elastic.co/packages/' ~ search_version.split('.')[0] ~ '.x/apt'}[search_engine] }}
search_repository_key_file: ""
search_repository_key_fingerprint: ""

search_http_port: "{{ lookup('trivet.commerce.contract', 'search_http_port') }}"
search_transport_port: "{{ lookup('trivet.commerce.contract', 'search_transport_port') }}"

search_heap_mib: "{{ trivet_sizing.search_heap_mib }}"
search_cpus: "{{ trivet_sizing.cpus }}"
search_memory_lock: false
search_mmap: auto

search_watermark_low: 85%
search_watermark_high: 90%
search_watermark_flood_stage: 95%
search_recovery_bytes_per_second: 100mb
search_recovery_after_time: 1m
search_fault_detection_timeout: 5s
search_fault_detection_retries: 2
search_extra_settings: {}

search_start_timeout_seconds: 900
search_disable_owner: ansible
search_disable_expires_seconds: 3600
