---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run Solr on one node at a time
    description:
      - Solr is installed on every node. A deploy creates the cores on the shared volume.
      - Does nothing unless C(solr_enabled) is true.
    options: &options
      solr_enabled:
        description: Enable Solr. Set it for all nodes.
        type: bool
        default: false
      solr_version:
        description: Solr 9 version. Changes need a rollout.
        type: str
        default: "9.10.1"
      solr_archive:
        description: URL of the binary release, or its absolute path on the controller.
        type: str
        default: "https://archive.apache.org/dist/solr/solr/{{ solr_version }}/solr-{{ solr_version }}.tgz"
      solr_archive_sha512:
        description: Required checksum of the archive. Apache publishes it at the same URL plus C(.sha512).
        type: str
        default: ""
      solr_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [default-jre-headless, procps]
      solr_heap_mib:
        description: Heap size in MiB, at least 128. Every node needs this much free. Changes need a rollout.
        type: int
        default: 512
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
