# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect unused and misspelled variable names in an inventory."""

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

TOPOLOGY_VARIABLES = frozenset(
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
"""Variables that describe an environment and its machines. Roles declare the others in ``argument_specs``."""
TYPO_SIMILARITY = 0.9
"""The similarity from which a name counts as a typo: matches `backup_enable`, but not `trivet_color`."""


def _argument_spec_files() -> list[Path]:
    return sorted((collection_root() / "roles").glob("*/meta/argument_specs.yml"))


@cache
def _role_variables() -> frozenset[str]:
    names: set[str] = set()
    for path in _argument_spec_files():
        entries = yaml.load(path.read_bytes(), Loader=yaml.CSafeLoader)["argument_specs"]
        names.update(*(entry.get("options") or () for entry in entries.values()))
    return frozenset(names)


@cache
def _prefixes() -> tuple[str, ...]:
    return ("trivet_", "php_", *(f"{path.parents[1].name}_" for path in _argument_spec_files()))


def find_unused_variables(names: Iterable[str]) -> dict[str, str]:
    """Find the variables that have a Trivet prefix but are never read. Deprecated names are not reported.

    Returns:
        For each such name, the name that was probably intended, or an empty string.
    """
    known = TOPOLOGY_VARIABLES | set(SETTINGS)
    candidates = {name for name in names if name.startswith(_prefixes())} - known - deprecated.VARIABLES
    if not candidates:
        return {}
    known |= _role_variables()
    return {
        name: next(iter(difflib.get_close_matches(name, known, n=1, cutoff=TYPO_SIMILARITY)), "")
        for name in sorted(candidates - known)
    }
