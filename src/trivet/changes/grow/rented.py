# SPDX-License-Identifier: GPL-3.0-or-later
"""The new machines of an environment whose provider creates them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from trivet.machines.providers import hetzner
from trivet.machines.providers.progress import ProgressCallback, ignore_progress
from trivet.model import Environment

if TYPE_CHECKING:
    from trivet.machines.providers.hetzner.provisioning import HetznerProvisioner


def is_rented(environment: Environment) -> bool:
    return environment.provider == hetzner.NAME


def provisioner(environment: Environment, log: ProgressCallback = ignore_progress) -> HetznerProvisioner:
    hetzner.require_hcloud()
    from trivet.machines.providers.hetzner.provisioning import HetznerProvisioner

    return HetznerProvisioner(environment, log)
