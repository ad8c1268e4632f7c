# SPDX-License-Identifier: GPL-3.0-or-later
"""The current readers return the values of the kinds that commit e1e01454 added."""

from __future__ import annotations

import base64
import hmac

from tests.unit.earlier.fixtures import NOW, SECRET, is_whole, opens
from trivet.machines.ansible import load_environment
from trivet.node.services.guard import baseline, maps, store
from trivet.node.services.guard.payments import Payments


@opens("node/guard")
def test_guard_rules(stored) -> None:
    for path in (stored / "node/guard").iterdir():
        rule_set = store.read(path)
        assert is_whole(rule_set, path)
    rendered = maps.render(rule_set.active(NOW).values(), maps.Machine())
    assert rendered["blocked-enforce"] == {"198.51.100.0/24": "block-1"}
    assert rendered["settings"]["payment"] == "enforce:5:60"
    _, key, digest = rendered["settings"]["password"].split(":")
    assert hmac.new(base64.b64decode(key), SECRET.encode(), "sha256").hexdigest().upper() == digest


@opens("volume")
def test_integrity_baseline(stored) -> None:
    state = baseline.load(stored / "volume/.trivet")
    assert is_whole(state, stored / "volume/.trivet/integrity.json") and Payments(**state.payments).total == 4
    same = {"administrator 1": baseline.Item("administrator", "anna", {"active"})}
    assert state.compare("main", same, NOW, is_first=False) == [] and len(state.changes) == 1


@opens("shop", "config")
def test_site_password(stored) -> None:
    variables = load_environment(str(stored / "shop")).variables
    assert (variables["haproxy_site_password"], variables["trivet_noindex"]) == (SECRET, True)
