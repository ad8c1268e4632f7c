---
# SPDX-License-Identifier: GPL-3.0-or-later
solr_enabled: "{{ lookup('trivet.commerce.contract', 'solr_enabled') }}"
solr_version: "{{ lookup('trivet.commerce.contract', 'solr_version') }}"
solr_archive: "https://archive.apache.org/dist/solr/solr/{{ solr_version }}/solr-{{ solr_version }}.tgz"
solr_archive_sha512: ""
solr_packages: [default-jre-headless, procps]
solr_heap_mib: 512
