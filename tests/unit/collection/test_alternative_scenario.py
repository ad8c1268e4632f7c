# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``alternative`` scenario changes every setting that it can, so that a hard-coded copy of a default fails."""

from __future__ import annotations

import yaml

from trivet.node.specs.registry import settings_of, terms_of
from trivet.node.specs.service_spec import SettingValues
from trivet.paths import collection_root

NEED_SECOND_MACHINE = {"backup_enabled"}
NEED_ARCHIVE = {"solr_enabled", "solr_version"}
"""Covered by tests/features."""
FRONTEND_SETTINGS = {
    "acme_enabled",
    "cache_enabled",
    "dns_enabled",
    "dns_publisher",
    "edge_enabled",
    "trivet_gateway_mode",
}
"""Covered by tests/templates, tests/edge and tests/balancer."""


def test_every_other_setting_differs_from_its_default() -> None:
    file = collection_root() / "molecule/alternative/inventory/group_vars/all/alternative.yml"
    defaults = settings_of(SettingValues())
    overridden = settings_of(terms_of(yaml.safe_load(file.read_text(encoding="utf-8"))))
    assert {name for name, value in overridden.items() if value == defaults[name]} == (
        NEED_SECOND_MACHINE | NEED_ARCHIVE | FRONTEND_SETTINGS
    )
