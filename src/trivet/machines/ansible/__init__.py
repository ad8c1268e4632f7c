# SPDX-License-Identifier: GPL-3.0-or-later
"""The only package that runs Ansible: it reads inventories and vaults, and runs playbooks through ansible-runner."""

from __future__ import annotations

from trivet.machines.ansible.inventory import has_inventory, known_environments, load_environment
from trivet.machines.ansible.playbook import PlaybookEvent, run_in_container, run_on_controller, run_playbook
from trivet.machines.ansible.secrets import ensure_secrets

__all__ = [
    "PlaybookEvent",
    "ensure_secrets",
    "has_inventory",
    "known_environments",
    "load_environment",
    "run_in_container",
    "run_on_controller",
    "run_playbook",
]
