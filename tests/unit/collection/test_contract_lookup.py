# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the ``trivet.commerce.contract`` lookup."""

from __future__ import annotations

from typing import Any

import pytest
from ansible.errors import AnsibleError
from ansible.parsing.dataloader import DataLoader
from ansible.plugins.loader import init_plugin_loader
from ansible.template import Templar, trust_as_template

from trivet.node.specs.registry import for_roles
from trivet.node.specs.service_spec import SettingValues
from trivet.paths import collections_path

init_plugin_loader(collections_path().split(":"))

DEFAULT = trust_as_template("{{ lookup('trivet.commerce.contract', 'redis_cache_port') }}")
"""The default as the redis role defines it."""


def value(expression: str, **variables: Any) -> Any:
    templar = Templar(loader=DataLoader(), variables=variables)
    return templar.evaluate_expression(trust_as_template(expression))


def lookup(terms: str = "'redis_cache_port'", **variables: Any) -> Any:
    return value(f"lookup('trivet.commerce.contract', {terms})", **variables)


def test_returns_the_default_without_a_variable() -> None:
    assert lookup() == 6380
    assert value("lookup('trivet.commerce.contract')") == for_roles(SettingValues())


def test_variable_overrides_the_default() -> None:
    assert lookup(redis_cache_port=7380) == 7380
    assert lookup(redis_cache_port=trust_as_template("{{ base + 380 }}"), base=7000) == 7380


def test_role_default_does_not_count_as_an_override() -> None:
    assert value("redis_cache_port", redis_cache_port=DEFAULT) == 6380
    assert lookup(redis_cache_port=DEFAULT) == 6380
    assert value("redis_cache_port", redis_cache_port=DEFAULT, redis_session_port=7390) == 6380


def test_gathered_debian_release_overrides_the_inventory() -> None:
    """The two differ during an upgrade."""
    variables = {"base_debian_release": "bookworm", "ansible_facts": {"distribution_major_version": "13"}}
    assert lookup("'php_fpm_version'", **variables) == "8.4"
    assert lookup("'redis_engine'", **variables) == "valkey"
    assert lookup("'redis_engine'", **variables, redis_engine="redis") == "redis"
    assert lookup("'php_fpm_version'", **{**variables, "ansible_facts": {"distribution_major_version": "11"}}) == "8.2"


def test_fixed_values_cannot_be_overridden() -> None:
    assert lookup("'database_writer_port'", database_writer_port=3400) == 3306


def test_formats_port_ranges_and_backends() -> None:
    assert lookup("'files_brick_ports'") == "49152-49251"
    assert value("lookup('trivet.commerce.contract').backends.db_writer", database_port=3407) == {
        "asks": "database",
        "servers": 3407,
        "local": 3306,
        "hold": 3305,
    }


def test_ports_in_the_ephemeral_range_are_reserved() -> None:
    reserved = lookup("'reserved_ports'", redis_cache_port=40380)
    assert sorted(reserved) == ["40380", "49152-49251"]


@pytest.mark.parametrize(
    ("terms", "variables", "message"),
    [
        ("'redis_port'", {}, "no service spec defines redis_port"),
        ("'redis_cache_port'", {"redis_cache_port": 70000}, "it must be a port from 1 to 65535"),
        ("'redis_cache_port'", {"redis_cache_port": 3307}, "database_port and redis_cache_port both use port 3307"),
    ],
)
def test_invalid_terms_and_settings_fail(terms: str, variables: dict[str, Any], message: str) -> None:
    with pytest.raises(AnsibleError) as raised:
        lookup(terms, **variables)
    assert message in str(raised.value)
