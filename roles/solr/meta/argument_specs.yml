---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Solr on one node at a time, with its cores on the shared volume
    description:
      - Each node has the server, and one runs it. A deploy brings the cores.
      - Only where C(solr_enabled) is true; elsewhere every verb does nothing.
    options: &options
      solr_enabled:
        description: Whether the environment has Solr. Set it in the inventory, for all nodes alike.
        type: bool
        default: false
      solr_version:
        description: Version of Solr 9. A change waits for a rotation.
        type: str
        default: "9.10.1"
      solr_archive:
        description: The binary release. An address that the nodes download, or the absolute path of a file on the controller.
        type: str
        default: "https://archive.apache.org/dist/solr/solr/{{ solr_version }}/solr-{{ solr_version }}.tgz"
      solr_archive_sha512:
        description: Its checksum, which you must set. Apache has it at the same address, with C(.sha512) at the end.
        type: str
        default: ""
      solr_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [default-jre-headless, procps]
      solr_heap_mib:
        description: Heap of the active server, at least 128. Every node needs room for it. A change waits for a rotation.
        type: int
        default: 512
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
