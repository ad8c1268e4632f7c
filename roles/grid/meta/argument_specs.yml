---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Receive Git pushes, then build and deploy releases
    description:
      - The first machine in C(trivet_grid) hosts C(trivet_projects) and deploys each push before its branch moves. Others only run branch environments.
      - The first machine holds the inventory, the vault password and an SSH key for the nodes.
    options: &options
      grid_packages:
        description: Packages to install. C(trivet release build --prepare) adds Incus and other build tools.
        type: list
        elements: str
        default: [ca-certificates, git, openssh-server, python3-venv, sudo]
      grid_largest_push_mib:
        description: Maximum pack size of a push in MiB.
        type: int
        default: 512
      grid_queue_seconds:
        description: Seconds that a push waits for another push or change of its environment.
        type: int
        default: 1800
      grid_domain:
        description: Parent domain of branch environments.
        type: str
        default: integration.internal
      grid_acme:
        description: Order a wildcard certificate for O(grid_domain) with the C(acme) role, accepting the CA's terms. Needs C(acme_dns_provider).
        type: bool
        default: false
      grid_idle_minutes:
        description: Idle minutes until a branch environment pauses; 0 disables it. A request resumes it.
        type: int
        default: 60
      grid_cron_minutes:
        description: Minimum pause in minutes before an environment resumes for a due cron job; 0 disables it.
        type: int
        default: 5
      grid_replicate_hours:
        description: Hours between copies of branch data to another grid machine; 0 disables it.
        type: int
        default: 4
      grid_nightly_exports:
        description: Sanitize the newest backup every night for C(export db), after the first C(export refresh).
        type: bool
        default: true
      grid_login:
        description: Require HTTP authentication, as user C(trivet), for branch environments.
        type: bool
        default: false
      grid_login_password:
        description: Password for O(grid_login); keep it in the vault. If empty, C(trivet environment info) shows a generated one.
        type: str
        default: ""
      grid_console:
        description: Serve the console and REST API at the host C(console) under O(grid_domain).
        type: bool
        default: false
      grid_console_networks:
        description: IPv4 networks that may reach the console.
        type: list
        elements: str
        default: ["0.0.0.0/0"]
      grid_console_port:
        description: Local port of the console.
        type: int
        default: 8323
      grid_console_approval:
        description: Require a second operator's approval for a restore or recovery in the console.
        type: bool
        default: false
      grid_openid_issuer:
        description: OpenID Connect issuer URL for the console; empty disables it.
        type: str
        default: ""
      grid_openid_client:
        description: OpenID Connect client ID.
        type: str
        default: ""
      grid_openid_secret:
        description: OpenID Connect client secret. Keep it in the vault.
        type: str
        default: ""
      grid_openid_scope:
        description: Requested scopes. C(groups) is added if the provider advertises it.
        type: str
        default: openid email
      grid_openid_groups:
        description: Maps each value of the C(groups) claim to a role per project.
        type: dict
        default: {}
      grid_waker_port:
        description: Local port of the service that resumes environments.
        type: int
        default: 8321
      grid_webhook_port:
        description: Local port of the webhook receiver.
        type: int
        default: 8322
      grid_search_package_directory:
        description: Controller directory with OpenSearch packages for branch environments. If empty, the machine builds one.
        type: str
        default: "{{ search_repository_local_directory | default('') }}"
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
