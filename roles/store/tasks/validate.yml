---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the shop settings
  ansible.builtin.assert:
    that:
      - (store_source ~ '/bin/store') is file
      - trivet_secrets.store_database_password | default('') | length >= 16
      - trivet_secrets.redis_password | default('') | length >= 16
      - trivet_secrets.store_crypt_key | default('') | length >= 16
      - store_base_url is match('^https?://[^/]+/$')
      - store_database_name is match('^[a-z0-9_]{1,64}$')
      - store_database_user is match('^[a-z0-9_]{1,32}$')
    fail_msg: >-
      the shop needs its code at {{ store_source }}; store_database_password, redis_password and store_crypt_key in trivet_secrets
      must have at least 16 characters; store_base_url must be a URL like https://shop.example/; store_database_name and
      store_database_user may contain only lowercase letters, digits and _
    quiet: true
