# SPDX-License-Identifier: GPL-3.0-or-later
"""Which steps of an ece-tools hook can be skipped, and which never can."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.application.test_schema import write
from trivet.node.services.application import ece_tools, static
from trivet.node.services.application.upgrade.effect import Effect
from trivet.node.services.application.upgrade.forecast import Forecast, build_forecast
from trivet.node.services.application.upgrade.pending import Pending, Statement
from trivet.node.services.application.upgrade.rehearsal import Rehearsed

SCENARIO = (Path(__file__).parents[2] / "applications" / "rude" / ece_tools.SCENARIO).read_bytes()
CALL = "php ./vendor/bin/ece-tools run scenario/deploy.xml"


@pytest.mark.parametrize(
    ("hook", "runs", "alone", "upgrades"),
    [
        (f"set -euo pipefail\r\n# deploy\r\n{CALL}\r\n", True, True, True),
        ("php -d memory_limit=-1 vendor/bin/ece-tools deploy", True, True, True),
        (f"{CALL} own/deploy.xml", True, False, True),
        (f"{CALL}; magepack bundle", True, False, True),
        (f"{CALL}\nbin/magento setup:upgrade", False, False, True),
        (f"# {CALL}", False, False, False),
        ("php vendor/bin/ece-tools run own/deploy.xml", False, False, True),
        ("bin/magento setup:db:status || bin/magento setup:upgrade", False, False, False),
    ],
)
def test_classifies_a_hook(hook, runs, alone, upgrades):
    found = ece_tools.runs_scenario(hook), ece_tools.is_scenario(hook), ece_tools.always_upgrades(hook)
    assert found == (runs, alone, upgrades)


def test_does_not_edit_a_scenario_with_unknown_steps():
    assert ece_tools.is_known(SCENARIO)
    assert not ece_tools.is_known(SCENARIO.replace(b"Update\\Setup", b"Update\\Other"))
    assert not ece_tools.is_known(SCENARIO[:-20])


@pytest.mark.parametrize(
    ("name", "stages", "counts"),
    [
        ("app/code/A/B/view/frontend/templates/a.phtml", "", False),
        ("app/code/A/B/view/frontend/templates/a.phtml", "  SKIP_HTML_MINIFICATION: true", False),
        ("app/code/A/B/view/frontend/templates/a.phtml", "  SKIP_HTML_MINIFICATION: false", True),
        ("app/code/A/B/view/frontend/layout/default.xml", "", False),
        ("app/code/A/B/view/frontend/web/templates/a.phtml", "", True),
        ("app/code/A/B/view/frontend/requirejs-config.js", "", True),
        ("app/code/A/B/i18n/de_DE.csv", "", True),
        ("app/code/A/B/Plugin/Minifier.php", "", True),
        ("init/app/etc/config.php", "", True),
        ("init/var/log/cloud.log", "", False),
    ],
)
def test_static_content_depends_on_all_but_known_irrelevant_files(tmp_path, name, stages, counts):
    before = static.files_checksum(write(tmp_path, {".magento.env.yaml": stages}))
    assert (static.files_checksum(write(tmp_path, {name: "x"})) != before) == counts


@pytest.mark.parametrize(
    ("name", "text", "counts"),
    [
        ("Model/Price.php", "function total() {}", False),
        ("Model/New.php", "function total() {}", False),
        ("Plugin/Cart.php", "function afterSave() { return 2; }", False),
        ("Plugin/Cart.php", "function afterSave() {} function aroundMinify() {}", True),
        ("Model/Loaded.php", "function total() {}", True),
        ("registration.php", "other", True),
        ("view/frontend/web/Published.php", "", True),
    ],
)
def test_static_content_depends_only_on_the_classes_that_it_loads(tmp_path, name, text, counts):
    module = "app/code/A/B"
    files = {"Model/Price.php": "", "Model/Loaded.php": "", "Plugin/Cart.php": "function afterSave() {}"}
    loaded = {f"{module}/Model/Loaded.php"}
    before = static.files_checksum(write(tmp_path, {f"{module}/{path}": files[path] for path in files}), loaded)
    assert (static.files_checksum(write(tmp_path, {f"{module}/{name}": text}), loaded) != before) == counts


def change(words, only_adds=True, seconds=0.1):
    return Rehearsed(Statement("t", ""), Effect(words, only_adds), seconds)


def test_applies_additions_early_only_if_all_changes_are_additive():
    assert build_forecast([], Pending(), [change("new")]) == Forecast((), ("new",), 0.1)
    assert build_forecast([], Pending(), [change("new"), change("gone", False)]) == Forecast(("gone",), (), 0.2)
    assert build_forecast([], Pending(), [change("key", seconds=60)]) == Forecast(("key",), (), 60)
    assert build_forecast([], Pending(("patch",)), [change("new")]) == Forecast(("patch",), (), 0.1)
    assert "triggers of stock" in build_forecast([], Pending(triggers=(Statement("stock", ""),)), []).reasons[0]
