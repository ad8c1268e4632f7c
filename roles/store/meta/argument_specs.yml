---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Install the demo shop
    description:
      - Copies read-only code to every node, links its writable directories to the shared volume, and runs the shop's installer once.
    options: &options
      store_source:
        type: str
        description: Controller directory with the shop's code.
        default: '{{ role_path }}/../../demo/store'
      store_base_url:
        type: str
        description: Base URL.
        default: http://{{ trivet_domains | first }}/
      store_database_name:
        type: str
        description: Database name.
        default: store
      store_database_user:
        type: str
        description: Database user.
        default: store
      store_search_index_prefix:
        type: str
        description: Prefix of the search indices.
        default: store
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
