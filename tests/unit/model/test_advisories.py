# SPDX-License-Identifier: GPL-3.0-or-later
"""The shipped advisories are valid rules that leave the checkout working."""

import re

import pytest

from trivet.errors import InputError
from trivet.model.advisories import ADVISORIES, find_advisory
from trivet.node.services.guard.patterns import route_of, routes_expression
from trivet.node.services.guard.rule_set import DENY, ID, Rule
from trivet.operations.guard.inputs import parse_routes, refuse_lockout

CHECKOUT = (
    *("/checkout/cart/add", "/customer/address/formPost", "/customer/account/loginPost", "/graphql"),
    *(
        f"/rest/default/V1/{cart}/{step}"
        for cart in ("guest-carts/id", "carts/mine")
        for step in ("items", "estimate-shipping-methods", "shipping-information", "payment-information", "order")
    ),
)


@pytest.mark.parametrize("advisory", ADVISORIES, ids=lambda item: item.id)
def test_an_advisory_is_a_valid_rule_or_says_that_none_helps(advisory):
    assert ID.fullmatch(advisory.id) and advisory.fixed and advisory.fixed_mage_os
    assert all(find_advisory(name) is advisory for name in (advisory.id, *advisory.aliases))
    if not advisory.routes:
        assert "No path rule helps" in advisory.remedy
        return
    for route in advisory.routes:
        method, path = route.split()
        assert parse_routes([path], [method]) == (route,)
    rule = Rule(id=advisory.id, kind=DENY, enforce=True, routes=advisory.routes)
    refuse_lockout([rule], [rule], "/health_check.php")
    expression = re.compile(routes_expression(advisory.routes))
    assert advisory.disables and not [path for path in CHECKOUT if expression.search(route_of("POST", path))]


@pytest.mark.parametrize("name", ["cve-2025-54236", "apsb25-88", "SESSIONREAPER", " 'SessionReaper' "])
def test_finds_an_advisory_in_any_spelling(name):
    assert find_advisory(name).id == "CVE-2025-54236"


@pytest.mark.parametrize(
    ("name", "end"),
    [("COSMIC STING", "`CosmicSting`?"), ("cve-2025-5423", "`CVE-2025-54236`?"), ("other", "'other'"), ("", "''")],
)
def test_suggests_a_similar_name(name, end):
    with pytest.raises(InputError) as raised:
        find_advisory(name)
    assert raised.value.message.endswith(end)
