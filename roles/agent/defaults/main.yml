---
# SPDX-License-Identifier: GPL-3.0-or-later
agent_packages: "{{ ['dbus', 'python3'] + (['sudo'] if agent_observer_keys else []) }}"
agent_observer_keys: []
agent_node_address: "{{ trivet_address }}"
agent_interface: "{{ trivet_interface }}"
agent_gateways: "{{ trivet_gateway_addresses | default([]) }}"
agent_redis_password: "{{ trivet_secrets.redis_password }}"
agent_memory_max_mib: 96
agent_watchdog_seconds: 20

agent_heal: true
agent_heal_pulse_seconds: 5
agent_heal_look_seconds: 60
agent_heal_memory_max_mib: 128
agent_heal_watchdog_seconds: 60
agent_channel_secret: "{{ trivet_secrets.agent_channel_secret }}"
agent_alert_receivers: []
agent_alert_command: []
agent_alert_webhook: ""

agent_integrity_ignored: [app/etc, generated, pub/static, var/cache, var/di, var/generation, var/view_preprocessed]
agent_payment_alert_attempts: 200
