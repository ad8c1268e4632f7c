---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: The agent of a node
    description:
      - Installs C(trivet-agent), one zip application that needs nothing but Python's standard library, and runs its service. It answers
        HAProxy's agent checks with the drain flags of the node, and holds connections while a role is handed over.
      - A dead agent takes nothing out of service, so it is restarted whenever it changes.
      - On the service nodes also runs C(trivet-heal.service), which detects failures, repairs what a machine may decide, keeps the event
        journal and sends alerts. It is idle while a rotation holds the lease, while the node is drained, and while it is paused.
    options: &options
      agent_packages:
        description: Packages of the role.
        type: list
        elements: str
        default: "{{ ['dbus', 'python3'] + (['sudo'] if agent_observer_keys else []) }}"
      agent_observer_keys:
        description:
          - Public SSH keys of those who may see how the node is, and do nothing else there; for a machine of your monitoring.
          - They log in as C(trivet-observer), whose shell only asks C(trivet-agent) what C(trivet status) and C(trivet activity events) ask. It gets
            neither a terminal nor a tunnel.
        type: list
        elements: str
        default: []
      agent_node_address:
        description: The node's own address, on which agent checks are answered.
        type: str
        default: "{{ trivet_address }}"
      agent_interface:
        description: The interface that holds the node's address.
        type: str
        default: "{{ trivet_interface }}"
      agent_gateways:
        description: The gateway addresses of the environment.
        type: list
        elements: str
        default: "{{ trivet_gateway_addresses | default([]) }}"
      agent_redis_password:
        description: Password of Redis and Sentinel.
        type: str
        no_log: true
        default: "{{ trivet_secrets.redis_password }}"
      agent_memory_max_mib:
        description: Memory limit of the service in MiB. It uses about 25, and more while it holds connections.
        type: int
        default: 96
      agent_watchdog_seconds:
        description: systemd restarts the service when it does not show for so long that it works.
        type: int
        default: 20
      agent_heal:
        description: Whether the service nodes repair themselves. Without, failures are neither repaired nor recorded; nothing else changes.
        type: bool
        default: true
      agent_heal_pulse_seconds:
        description: How often the node is looked at cheaply, without starting a program; and how often thoroughly for 120 s after something has changed.
        type: int
        default: 5
      agent_heal_look_seconds:
        description: How often a node on which nothing changes is looked at thoroughly. Each look starts about a dozen programs.
        type: int
        default: 60
      agent_heal_memory_max_mib:
        description: Memory limit of the service in MiB, the programs that it asks included. MariaDB's recovery runs outside of it.
        type: int
        default: 128
      agent_heal_watchdog_seconds:
        description: systemd restarts the service when it does not show for so long that it works. A look takes up to 15 s.
        type: int
        default: 60
      agent_channel_secret:
        description: Secret with which the agents of the environment sign what they say to each other.
        type: str
        no_log: true
        default: "{{ trivet_secrets.agent_channel_secret }}"
      agent_alert_receivers:
        description:
          - Who gets alerts. Each has a C(kind) and its address.
          - C(mail) takes C(to). C(slack), C(teams) and C(webhook) take C(url). C(command) takes the list C(command).
          - With C(escalated_only) a receiver hears only of what needs a human.
        type: list
        elements: dict
        no_log: true
        default: []
      agent_alert_command:
        description: >-
          Program and arguments that get each alert as JSON on standard input; 10 s at most. It runs with the limits of the service: no setuid or
          setgid program works below it.
        type: list
        elements: str
        default: []
      agent_alert_webhook:
        description: URL that gets each alert as JSON by POST; empty for none.
        type: str
        no_log: true
        default: ""
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
