# SPDX-License-Identifier: GPL-3.0-or-later
"""The role accepts the same site passwords as ``trivet init``."""

from __future__ import annotations

import pytest

from tests.templates.conftest import Environment
from trivet.operations.guard.inputs import MAX_PASSWORD_LENGTH, MIN_PASSWORD_LENGTH


@pytest.mark.parametrize(
    ("password", "is_valid"),
    [
        ("", True),
        (12345678, True),
        ("ä" * MIN_PASSWORD_LENGTH, True),
        ("a" * MAX_PASSWORD_LENGTH, True),
        ("a" * (MIN_PASSWORD_LENGTH - 1), False),
        ("a" * (MAX_PASSWORD_LENGTH + 1), False),
        ("with a newline\n", False),
    ],
)
def test_validates_the_site_password(production: Environment, password: object, is_valid: bool) -> None:
    found = production.value("haproxy", production.nodes[0], "__haproxy_complaints", haproxy_site_password=password)
    assert ["haproxy_site_password" in complaint for complaint in found] == ([] if is_valid else [True])
