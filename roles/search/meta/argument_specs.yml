---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run an OpenSearch or Elasticsearch member on each node
    description:
      - Restarts and package upgrades wait for a rollout. There is no authentication; the firewall admits only the nodes.
    options: &options
      search_engine:
        description: Search engine.
        type: str
        choices: [opensearch, elasticsearch]
        default: opensearch
      search_version:
        description: Engine version, without the Debian revision. Debian 12 defaults to V(2.19.4), or V(7.10.2) for Elasticsearch.
        type: str
        default: 3.8.0
      search_packages:
        description: Debian packages that the engine needs. Vendor packages include Java.
        type: list
        elements: str
        default: >-
          {{ ['openjdk-' ~ lookup('trivet.commerce.contract', 'search_java_version') ~ '-jre-headless']
             if search_repository_local_directory else [] }}
      search_repository_local_directory:
        description: Absolute controller path with the output of C(packaging/search/build). Empty uses the vendor's repository.
        type: str
        default: ""
      search_package_files:
        description: The package file in that directory, as a list. Defaults to the newest build.
        type: list
        elements: str
        default: >-
          {{ (lookup('ansible.builtin.fileglob',
                     search_repository_local_directory ~ '/' ~ search_engine ~ '_' ~ search_version ~ '-*.deb', wantlist=true)
              | community.general.version_sort | list)[-1:]
             if search_repository_local_directory else [] }}
      search_repository_source:
        description: Vendor apt repository.
        type: str
        default: >-
          {{ {'opensearch': 'https://artifacts.opensearch.org/releases/bundle/opensearch/' ~ search_version.split('.')[0] ~ '.x/apt',
              'elasticsearch': 'https://artifacts.elastic.co/packages/' ~ search_version.split('.')[0] ~ '.x/apt'}[search_engine] }}
      search_repository_key_file:
        description: Controller file with the vendor's ASCII-armored key.
        type: str
        default: ""
      search_repository_key_fingerprint:
        description: Expected key fingerprints, separated by commas. Spaces are ignored.
        type: str
        default: ""
      search_http_port:
        description: HTTP port.
        type: int
        default: 9200
      search_transport_port:
        description: Cluster transport port.
        type: int
        default: 9300
      search_heap_mib:
        description: Heap size in MiB, from 128 to half the memory. Below 1024, the JVM is tuned for a small machine.
        type: int
        default: "{{ trivet_sizing.search_heap_mib }}"
      search_cpus:
        description: CPU count. 1 selects a stop-the-world collector.
        type: int
        default: "{{ trivet_sizing.cpus }}"
      search_memory_lock:
        description: Lock the heap in memory. Containers usually forbid this.
        type: bool
        default: false
      search_mmap:
        description: Memory-map index files. V(auto) does if C(vm.max_map_count) is at least 262144.
        type: str
        choices: [auto, always, never]
        default: auto
      search_watermark_low:
        description: Disk usage above which a node gets no new shards.
        type: str
        default: 85%
      search_watermark_high:
        description: Disk usage above which shards move away.
        type: str
        default: 90%
      search_watermark_flood_stage:
        description: Disk usage above which the node's indices become read-only.
        type: str
        default: 95%
      search_recovery_bytes_per_second:
        description: Shard recovery rate limit.
        type: str
        default: 100mb
      search_recovery_after_time:
        description: After a full outage, how long two nodes wait for the third before rebuilding replicas.
        type: str
        default: 1m
      search_fault_detection_timeout:
        description: Timeout of a fault detection check.
        type: str
        default: 5s
      search_fault_detection_retries:
        description: Consecutive failed checks until a node is removed.
        type: int
        default: 2
      search_extra_settings:
        description: Extra settings for opensearch.yml or elasticsearch.yml.
        type: dict
        default: {}
      search_start_timeout_seconds:
        description: Seconds to wait for the start, and again for joining the cluster.
        type: int
        default: 900
      search_disable_owner:
        description: Owner recorded when the engine is disabled.
        type: str
        default: ansible
      search_disable_expires_seconds:
        description: Seconds until a disabled engine is enabled automatically.
        type: int
        default: 3600
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
