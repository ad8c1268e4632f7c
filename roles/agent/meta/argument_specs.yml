---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Install the node agent and the healer
    description:
      - C(trivet-agent) reports drain flags to HAProxy and holds connections during a switchover. Restarting it takes nothing out of service.
      - On service nodes, C(trivet-heal.service) repairs failures, records events and sends alerts.
        It is idle while paused, while the node is drained, and while a rollout holds the lease.
    options: &options
      agent_packages:
        description: Packages to install.
        type: list
        elements: str
        default: "{{ ['dbus', 'python3'] + (['sudo'] if agent_observer_keys else []) }}"
      agent_observer_keys:
        description: Public SSH keys for C(trivet-observer), a login limited to the queries of C(trivet status) and C(trivet activity events).
        type: list
        elements: str
        default: []
      agent_node_address:
        description: Address that answers agent checks.
        type: str
        default: "{{ trivet_address }}"
      agent_interface:
        description: Interface that has the node's address.
        type: str
        default: "{{ trivet_interface }}"
      agent_gateways:
        description: The environment's gateway addresses.
        type: list
        elements: str
        default: "{{ trivet_gateway_addresses | default([]) }}"
      agent_redis_password:
        description: Redis and Sentinel password.
        type: str
        no_log: true
        default: "{{ trivet_secrets.redis_password }}"
      agent_memory_max_mib:
        description: Agent memory limit in MiB. It uses about 25 MiB, more while holding connections.
        type: int
        default: 96
      agent_watchdog_seconds:
        description: Seconds without a heartbeat until systemd restarts the agent.
        type: int
        default: 20
      agent_heal:
        description: Run the healer. If false, failures are neither repaired nor recorded.
        type: bool
        default: true
      agent_heal_pulse_seconds:
        description: Seconds between liveness checks, and between full health checks for 120 s after a change.
        type: int
        default: 5
      agent_heal_look_seconds:
        description: Seconds between full health checks on a stable node. Each starts about a dozen processes.
        type: int
        default: 60
      agent_heal_memory_max_mib:
        description: Healer memory limit in MiB, including child processes but not MariaDB recovery.
        type: int
        default: 128
      agent_heal_watchdog_seconds:
        description: Seconds without a heartbeat until systemd restarts the healer. A health check takes up to 15 s.
        type: int
        default: 60
      agent_channel_secret:
        description: Secret that signs messages between agents.
        type: str
        no_log: true
        default: "{{ trivet_secrets.agent_channel_secret }}"
      agent_alert_receivers:
        description:
          - Alert receivers, each with a C(kind). C(mail) needs C(to); C(slack), C(teams) and C(webhook) need C(url); C(command) needs the list C(command).
          - With C(escalated_only), a receiver gets only alerts that need an operator.
        type: list
        elements: dict
        no_log: true
        default: []
      agent_alert_command:
        description: Command that receives each alert as JSON on stdin. Times out after 10 s; setuid and setgid do not work.
        type: list
        elements: str
        default: []
      agent_alert_webhook:
        description: URL that receives each alert as a JSON POST.
        type: str
        no_log: true
        default: ""
      agent_integrity_ignored:
        description: Folders, relative to the application's root, in which new script files raise no alert.
        type: list
        elements: str
        default: [app/etc, generated, pub/static, var/cache, var/di, var/generation, var/view_preprocessed]
      agent_payment_alert_attempts:
        description: Alert when all nodes together get more payment attempts in ten minutes. 0 turns the alert off.
        type: int
        default: 200
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
