# SPDX-License-Identifier: GPL-3.0-or-later
"""The instance on standby never hides a failure of the active one, and its end never stops the active one."""

from __future__ import annotations

import pytest

from trivet.node.agent import liveness
from trivet.node.common import standby as listed
from trivet.node.services.application import instance, standby
from trivet.node.services.web.collect import php_fpm_state

OLD, NEW = (
    instance.Instance(f"shop-0123456789ab-{number:08}", "shop-0123456789ab", "shop", "shop", "", "/", "", "")
    for number in (1, 2)
)


@pytest.fixture(autouse=True)
def _old_is_on_standby(tmp_path, monkeypatch):
    monkeypatch.setattr(listed, "FILE", tmp_path / "standby")
    listed.FILE.write_text(f"{OLD.unit}\n")


def test_health_checks_ignore_it(tmp_path):
    (tmp_path / OLD.unit).mkdir()
    (tmp_path / OLD.unit / "cgroup.procs").write_text("1\n")
    assert php_fpm_state({OLD.unit: "active", NEW.unit: "failed"}) == "failed"
    assert liveness.units_without_processes(("php-fpm",), (tmp_path,)) == ("php-fpm",)


@pytest.mark.parametrize(("active", "needed", "stopped"), [(NEW, [], [OLD.unit]), (OLD, [], []), (NEW, [OLD], [])])
def test_it_is_stopped_unless_it_is_in_use_again(monkeypatch, active, needed, stopped):
    commands = []
    monkeypatch.setattr(standby, "run_command", lambda argv, _seconds: commands.append(argv))
    monkeypatch.setattr(instance, "active_instance", lambda: active)
    assert standby.end(needed) == stopped
    assert commands == [["systemctl", "stop", "trivet-standby-*.timer", *stopped]] and not listed.standby_units()
