---
# SPDX-License-Identifier: GPL-3.0-or-later
grid_packages: [ca-certificates, git, openssh-server, python3-venv, sudo]
grid_largest_push_mib: 512
grid_queue_seconds: 1800
grid_domain: integration.internal
grid_acme: false
grid_idle_minutes: 60
grid_cron_minutes: 5
grid_replicate_hours: 4
grid_nightly_exports: true
grid_login: false
grid_login_password: ""
grid_console: false
grid_console_networks: ["0.0.0.0/0"]
grid_console_port: 8323
grid_console_approval: false
grid_openid_issuer: ""
grid_openid_client: ""
grid_openid_secret: ""
grid_openid_scope: openid email
grid_openid_groups: {}
grid_waker_port: 8321
grid_webhook_port: 8322
grid_search_package_directory: "{{ search_repository_local_directory | default('') }}"
