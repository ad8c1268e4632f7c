# SPDX-License-Identifier: GPL-3.0-or-later
"""What a project asks of its services, and what the nodes have."""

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
    with pytest.raises(InputError, match=":99, and shop has"):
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
    with pytest.raises(InputError, match=f"type is {label}, and shop has {here}; that of Debian 13 is {there}") as told:
        check_versions([service(label)], terms_of(BOOKWORM), "shop")
    assert "upgrade-debian.md" in str(told.value.next_command)


def test_an_older_engine_by_setting_is_told_with_the_setting() -> None:
    with pytest.raises(InputError, match=r"shop has opensearch 2\.19\.4") as told:
        check_versions([service("opensearch:3")], terms_of({"search_version": "2.19.4"}), "shop")
    assert "set search_version: 3.8.0" in str(told.value.next_command)


def test_what_another_program_answers_for_is_not_compared() -> None:
    check_versions([service("opensearch:3")], terms_of({"search_engine": "elasticsearch"}), "shop")
    with pytest.raises(InputError, match="shop has opensearch 2"):
        check_versions([service("opensearch:3")], terms_of({**BOOKWORM, "search_engine": "opensearch"}), "shop")
    check_versions([service("mysql"), service("elasticsearch:8")], terms_of(BOOKWORM), "shop")
