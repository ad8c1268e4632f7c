# SPDX-License-Identifier: GPL-3.0-or-later
"""The scenario ``alternative`` moves whatever can be moved, so that a second place of a fact breaks there."""

from __future__ import annotations

import yaml

from trivet.node.specs.contract import SettingValues
from trivet.node.specs.registry import settings_of, terms_of
from trivet.paths import collection_root

OF_A_SECOND_MACHINE = {"backup_enabled"}
OF_AN_ARCHIVE = {"solr_enabled", "solr_version"}
"""Tried by tests/features."""
OF_THE_EDGE = {"acme_enabled", "cache_enabled", "dns_enabled", "dns_publisher", "edge_enabled", "trivet_gateway_mode"}
"""Tried by tests/templates, tests/edge and tests/balancer."""


def test_every_other_setting_differs_from_its_default() -> None:
    file = collection_root() / "molecule/alternative/inventory/group_vars/all/alternative.yml"
    usual = settings_of(SettingValues())
    moved = settings_of(terms_of(yaml.safe_load(file.read_text(encoding="utf-8"))))
    assert {name for name, value in moved.items() if value == usual[name]} == (
        OF_A_SECOND_MACHINE | OF_AN_ARCHIVE | OF_THE_EDGE
    )
