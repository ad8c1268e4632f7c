# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables that Trivet and its roles read from an inventory, and a slip in the name of one."""

from __future__ import annotations

import difflib
from collections.abc import Iterable
from functools import cache
from pathlib import Path

import yaml

from trivet.model import balancer, package_sources
from trivet.node.specs import deprecated
from trivet.node.specs.registry import SETTINGS
from trivet.paths import collection_root

TOPOLOGY = frozenset(
    f"trivet_{name}"
    for name in (
        *("address", "admin_networks", "application", "branch", "domains", "environment", "gateway_addresses"),
        *("interface", "lab", "node_id", "projects", "provider", "provider_command", "secrets"),
        *("sensitive_variables", "size", "sizing", "variables", "web_given", "autoscale"),
        *("aws_endpoint", "aws_environment", "aws_filters", "aws_image", "aws_instance_id", "aws_instance_type"),
        *("aws_instance_types", "aws_key_name", "aws_profile", "aws_region", "aws_root_login", "aws_security_groups"),
        *("aws_subnet", "aws_disk_gb"),
        *("hetzner_balancer_type", "hetzner_endpoint", "hetzner_id", "hetzner_location", "hetzner_network"),
        *("hetzner_server_types", "hetzner_volume_gb"),
    )
) | {*balancer.VARIABLES, *package_sources.SETTINGS}
"""Those of an environment and its machines; roles have the others in their ``argument_specs``."""
SLIP = 0.9
"""How alike two names are, of 1, when one is a slip: `backup_enable` and `backup_enabled`, not `trivet_color`."""


def _specifications() -> list[Path]:
    return sorted((collection_root() / "roles").glob("*/meta/argument_specs.yml"))


@cache
def _of_roles() -> frozenset[str]:
    found: set[str] = set()
    for path in _specifications():
        entries = yaml.load(path.read_bytes(), Loader=yaml.CSafeLoader)["argument_specs"]
        found.update(*(entry.get("options") or () for entry in entries.values()))
    return frozenset(found)


@cache
def _prefixes() -> tuple[str, ...]:
    return ("trivet_", "php_", *(f"{path.parents[1].name}_" for path in _specifications()))


def unread(names: Iterable[str]) -> dict[str, str]:
    """The names that begin as Trivet's do and are read by nobody, each with the one that is meant, else nothing.

    A former name is no slip.

    Args:
        names: of an inventory's variables.
    """
    candidates = sorted(
        {name for name in names if name.startswith(_prefixes())} - TOPOLOGY - set(SETTINGS) - deprecated.VARIABLES
    )
    if not candidates:
        return {}
    known = TOPOLOGY | set(SETTINGS) | _of_roles()
    found = {}
    for name in candidates:
        if name not in known:
            close = difflib.get_close_matches(name, known, n=1, cutoff=SLIP)
            found[name] = close[0] if close else ""
    return found
