---
# SPDX-License-Identifier: GPL-3.0-or-later
# For a node that `trivet grow` adds. The file overrides the provider options until give_votes.yml removes it.
- name: Write the Galera options with weight 0
  trivet.commerce.files:
    files:
      - dest: "{{ __database_without_vote }}"
        content: |
          [mysqld]
          wsrep_provider_options = "{{ __database_provider_options.items() | map('join', '=') | join(';') }};pc.weight=0"
