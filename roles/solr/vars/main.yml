---
# SPDX-License-Identifier: GPL-3.0-or-later
__solr_unit: /etc/systemd/system/trivet-solr.service
__solr_program: "{{ lookup('trivet.commerce.contract', 'solr_programs_directory') }}/{{ solr_version }}"
__solr_archive: "{{ lookup('trivet.commerce.contract', 'solr_archives_directory') }}/solr-{{ solr_version }}.tgz"
__solr_checks:
  - passes: "{{ solr_archive_sha512 is match('[0-9a-f]{128}$') }}"
    message: set solr_archive_sha512 to the 128-digit SHA-512 checksum of {{ solr_archive | basename }}
  - passes: "{{ solr_archive is match('https?://[^ ]+$') or (solr_archive is abs and solr_archive is file) }}"
    message: solr_archive must be an https:// URL or the absolute path of a file on the controller
  - passes: "{{ solr_heap_mib | int >= 128 }}"
    message: solr_heap_mib must be at least 128
__solr_complaints: "{{ __solr_checks | rejectattr('passes') | map(attribute='message') | list }}"
