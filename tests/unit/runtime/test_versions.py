# SPDX-License-Identifier: GPL-3.0-or-later
"""Required service versions compared with the installed ones."""

from __future__ import annotations

import pytest

from trivet.errors import InputError
from trivet.node.specs.registry import terms_of
from trivet.release.project.services import Service
from trivet.release.runtime.versions import check_versions

BOOKWORM = {"base_debian_release": "bookworm"}


def service(label: str) -> Service:
    kind, _, version = label.partition(":")
    return Service(id="it", type=kind, version=version, disk_mb=None, endpoints=(), configuration={}, line=1)


@pytest.mark.parametrize(
    "label",
    ["mysql:11.8", "mysql:10.6", "mariadb:11.4", "valkey:8", "redis:7.2", "opensearch:3", "opensearch:2", "rabbitmq:4"],
)
def test_debian_13_has_what_magento_asks_for(label: str) -> None:
    check_versions([service(label)], terms_of({}), "shop")
    with pytest.raises(InputError, match=":99, but shop has"):
        check_versions([service(f"{label.partition(':')[0]}:99")], terms_of({}), "shop")


@pytest.mark.parametrize(
    ("label", "here", "there"),
    [
        ("mysql:11.8", "mysql 10.11", "11.8"),
        ("valkey-persistent:8", "redis 7.0", "8.1"),
        ("opensearch:3", "opensearch 2.19.4", "3.8.0"),
        ("rabbitmq:4", "rabbitmq 3.10", "4.0"),
    ],
)
def test_debian_12_names_the_release_that_has_it(label: str, here: str, there: str) -> None:
    with pytest.raises(InputError, match=f"type is {label}, but shop has {here}; Debian 13 has {there}") as told:
        check_versions([service(label)], terms_of(BOOKWORM), "shop")
    assert "upgrade-debian.md" in str(told.value.next_command)


def test_error_names_the_setting_that_selects_an_older_engine() -> None:
    with pytest.raises(InputError, match=r"shop has opensearch 2\.19\.4") as told:
        check_versions([service("opensearch:3")], terms_of({"search_version": "2.19.4"}), "shop")
    assert "set search_version: 3.8.0" in str(told.value.next_command)


def test_skips_services_provided_by_another_engine() -> None:
    check_versions([service("opensearch:3")], terms_of({"search_engine": "elasticsearch"}), "shop")
    with pytest.raises(InputError, match="shop has opensearch 2"):
        check_versions([service("opensearch:3")], terms_of({**BOOKWORM, "search_engine": "opensearch"}), "shop")
    check_versions([service("mysql"), service("elasticsearch:8")], terms_of(BOOKWORM), "shop")
