---
# SPDX-License-Identifier: GPL-3.0-or-later
# The caller must run stop afterwards.
- name: Stop the search engine without waiting
  trivet.commerce.unit:
    name: "{{ __search_unit }}"
    state: stopped
    no_block: true
