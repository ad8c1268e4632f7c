# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of New Relic and Blackfire. tests/third_parties installs their packages."""

from __future__ import annotations

import pytest

from tests.templates.conftest import Environment

KEY = "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nmDMEZ\n-----END PGP PUBLIC KEY BLOCK-----\n"
GOOD = {
    "php_fpm_newrelic_license": "eu01xx" + "0" * 30 + "NRAL",
    "php_fpm_newrelic_signing_key": KEY,
    "php_fpm_blackfire_server_id": "00000000-0000-4000-8000-000000000000",
    "php_fpm_blackfire_server_token": "f" * 64,
    "php_fpm_blackfire_signing_key": KEY,
}


def test_a_key_turns_its_vendor_on(production: Environment) -> None:
    expression = "[__php_fpm_vendors_wanted, __php_fpm_vendor_complaints]"
    assert production.value("php_fpm", production.nodes[0], expression) == [[], []]
    assert production.value("php_fpm", production.nodes[0], expression, **GOOD) == [["newrelic", "blackfire"], []]


def test_a_lab_does_not_report_as_its_environment(production: Environment) -> None:
    for lab, name in (("", "store-production"), ("try", "store-try")):
        assert production.value("php_fpm", production.nodes[0], "php_fpm_newrelic_application", trivet_lab=lab) == name


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("php_fpm_newrelic_license", "NRAK-a-key-of-a-user"),
        ("php_fpm_newrelic_application", 'shop"\nextension=other'),
        ("php_fpm_newrelic_repository", "apt.shop.example"),
        ("php_fpm_newrelic_signing_key", ""),
        ("php_fpm_blackfire_server_id", ""),
        ("php_fpm_blackfire_server_token", ""),
        ("php_fpm_blackfire_server_token", "secret\nsocket=tcp://0.0.0.0:8307"),
        ("php_fpm_blackfire_signing_key", "/etc/blackfire.asc"),
    ],
)
def test_error_names_the_variable_but_not_its_value(production: Environment, name: str, value: str) -> None:
    (complaint,) = production.value(
        "php_fpm", production.nodes[0], "__php_fpm_vendor_complaints", **GOOD | {name: value}
    )
    assert name in complaint and not (value and value in complaint)
