---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: The machine that takes git push, builds releases and deploys them
    description:
      - It is the first machine of the group C(trivet_grid). Which projects it keeps says C(trivet_projects).
      - Further machines of the group have branch environments, and nothing else.
      - Real Git behind OpenSSH with forced commands, and a hook that builds and deploys before a branch moves.
      - It has Trivet of its own, the inventory of the environment, the vault password, and an SSH key that the nodes take.
    options: &options
      grid_packages:
        description: Packages of the role. What builds need beside them, Incus among it, C(trivet release build --prepare) installs.
        type: list
        elements: str
        default: [ca-certificates, git, openssh-server, python3-venv, sudo]
      grid_largest_push_mib:
        description: Largest pack that a push may bring, in MiB.
        type: int
        default: 512
      grid_queue_seconds:
        description: How long a push waits for another push, or a change, of the same environment.
        type: int
        default: 1800
      grid_domain:
        description: Domain below which the hosts of branch environments are.
        type: str
        default: integration.internal
      grid_acme:
        description: >-
          Whether the machine orders and renews a wildcard certificate for O(grid_domain), with the settings of role C(acme).
          It needs C(acme_dns_provider). By this you accept the terms of the authority.
        type: bool
        default: false
      grid_idle_minutes:
        description: A branch environment that nobody asks for sleeps after so many minutes, and wakes at the next request; 0 for never.
        type: int
        default: 60
      grid_cron_minutes:
        description: A branch environment that sleeps wakes for its crons when one is due, after so many minutes at the earliest; 0 for never.
        type: int
        default: 5
      grid_replicate_hours:
        description: >-
          Where the group has several machines, another one keeps a copy of the data of each branch environment, made anew after so many hours;
          0 for never.
        type: int
        default: 4
      grid_login:
        description: Whether branch environments ask for a name and a password, before anything of them is seen. The name is C(trivet).
        type: bool
        default: false
      grid_login_password:
        description: That password, which belongs into the vault. Without it the machine makes one, which C(trivet environment info) tells.
        type: str
        default: ""
      grid_console:
        description: Whether the machine serves the console and its REST API, at the host C(console) below C(grid_domain).
        type: bool
        default: false
      grid_console_networks:
        description: IPv4 networks that may reach the console, such as those of an office or a VPN.
        type: list
        elements: str
        default: ["0.0.0.0/0"]
      grid_console_port:
        description: Port of the machine itself, at which the router finds the console.
        type: int
        default: 8323
      grid_console_approval:
        description: Whether a second operator has to agree to a restore or a recovery in the console.
        type: bool
        default: false
      grid_openid_issuer:
        description: Issuer of OpenID Connect by which people sign in to the console, as it names itself; empty for none.
        type: str
        default: ""
      grid_openid_client:
        description: Id of the console at that provider.
        type: str
        default: ""
      grid_openid_secret:
        description: Its secret, which belongs into the vault.
        type: str
        default: ""
      grid_openid_scope:
        description: What is asked of the provider. The scope C(groups) is added if the provider advertises it.
        type: str
        default: openid email
      grid_openid_groups:
        description: For each group of the claim C(groups), its role by project.
        type: dict
        default: {}
      grid_waker_port:
        description: Port of the machine itself, at which the router finds what wakes environments.
        type: int
        default: 8321
      grid_webhook_port:
        description: Port of the machine itself, at which the router finds what takes the pushes of other repositories.
        type: int
        default: 8322
      grid_search_package_directory:
        description: Directory of the controller with packages of OpenSearch, for branch environments. Without it the machine builds one.
        type: str
        default: "{{ search_repository_local_directory | default('') }}"
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
