# SPDX-License-Identifier: GPL-3.0-or-later
"""PHP settings. tests/templates checks that PHP-FPM accepts the generated configuration."""

from __future__ import annotations

import pytest

from tests.unit.runtime.test_paths import SETS, application
from trivet.errors import InputError
from trivet.release.runtime.php import render_ini


def test_keeps_the_project_php_ini_and_resolves_app_dir() -> None:
    written = (SETS / "01-shop-2.4" / "php.ini").read_text(encoding="utf-8")
    made = render_ini(application("01-shop-2.4"), written, {})
    assert made == written.replace("${MAGENTO_CLOUD_APP_DIR}", "/app")


@pytest.mark.parametrize("value", ["op-exclude.txt", '"op-exclude.txt"', "'op-exclude.txt'"])
def test_resolves_a_relative_opcache_blacklist(value: str) -> None:
    made = render_ini(application("01-shop-2.4"), f"opcache.blacklist_filename = {value}\n", {})
    assert "/app/op-exclude.txt" in made and made.count("op-exclude") == 1
    absolute = "opcache.blacklist_filename=/app/x.txt\n"
    assert render_ini(application("01-shop-2.4"), absolute, {}) == absolute


def test_odd_lines_pass_through() -> None:
    odd = "flag session.auto_start = off\r\nopcache.memory_consumption => 2048\r\n"
    assert render_ini(application("06-windows-editor"), "\ufeff" + odd, {}) == odd


def test_environment_settings_take_precedence() -> None:
    made = render_ini(application("04-platform-names"), "a = 1", {"memory_limit": "2G", "date.timezone": 'Europe/"x"'})
    assert made.splitlines() == ["a = 1", "[PHP]", "memory_limit = 2G", 'date.timezone = "Europe/\\"x\\""']
    assert "memory_limit = 512M" in render_ini(application("04-platform-names"), None, {})


@pytest.mark.parametrize(("name", "value"), [("a b", "1"), ("a", "1\nb=2"), ("a", "${HOME}")])
def test_rejects_invalid_names_and_values(name: str, value: str) -> None:
    with pytest.raises(InputError):
        render_ini(application("01-shop-2.4"), None, {name: value})
