---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop the search engine service
  trivet.commerce.unit:
    name: "{{ __search_unit }}"
    state: stopped
