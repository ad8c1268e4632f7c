# SPDX-License-Identifier: GPL-3.0-or-later
"""What users type becomes a valid rule or a clear error, and no rule locks customers out by surprise."""

from __future__ import annotations

import random
import re

import pytest

from trivet.errors import InputError
from trivet.node.services.guard import maps
from trivet.node.services.guard.patterns import route_of, routes_expression
from trivet.node.services.guard.rule_set import Rule, RuleSet
from trivet.operations.guard import inputs


@pytest.mark.parametrize(
    ("text", "networks"),
    [
        ("\u200b198.51.100.7 ", ("198.51.100.7/32",)),
        ("198.51.100.0/255.255.255.0, 2001:DB8:0::/32", ("198.51.100.0/24", "2001:db8::/32")),
        ("::ffff:198.51.100.0/120", ("198.51.100.0/24",)),
    ],
)
def test_networks_are_normalized(text, networks):
    assert inputs.parse_networks([text]) == networks


@pytest.mark.parametrize(
    "text", ["", "shop.example", "198.51.100.0/33", "198.51.100.*", "010.0.0.1", "fe80::1%eth0", "198.51.100.7:443"]
)
def test_an_invalid_network_is_refused(text):
    with pytest.raises(InputError, match="is not an IP address"):
        inputs.parse_networks([text])


def test_an_address_with_a_prefix_is_not_widened():
    with pytest.raises(InputError, match=r"write 198\.0\.0\.0/8, or 198\.51\.100\.7"):
        inputs.parse_networks(["198.51.100.7/8"])


def test_lists_as_they_are_published():
    listed = "; a header\r\n198.51.100.0/24 ; SBL1\r\n\r\n203.0.113.9 # a note\r\n"
    assert inputs.networks_in_list(listed, "a") == ("198.51.100.0/24", "203.0.113.9/32")
    published = '{"prefixes": [{"ipv6Prefix": "2001:db8::/64"}, {"ipv4Prefix": "192.0.2.0/27"}]}'
    assert inputs.networks_in_list(published, "a") == ("2001:db8::/64", "192.0.2.0/27")
    with pytest.raises(InputError, match=r"a\.txt, line 2: '<html>'"):
        inputs.networks_in_list("192.0.2.1\n<html>", "a.txt")
    with pytest.raises(InputError, match="has no networks"):
        inputs.networks_in_list("{}", "a")


@pytest.mark.parametrize(
    ("path", "problem"),
    [
        ("customer", "start with a slash"),
        ("/a?b=1", "query"),
        ("/rest/.*/carts", "regular expression"),
        ("/V1/carts/:cartId", "placeholder"),
        ("/a/../b", "segment"),
        ("/a\n  http-request deny", "control character"),
        ("/" + "a" * 300, "longer than"),
    ],
)
def test_an_invalid_path_is_refused(path, problem):
    with pytest.raises(InputError, match=problem):
        inputs.parse_routes([path])


@pytest.mark.parametrize(("rate", "parsed"), [("10/10m", (10, 600)), ("1/s", (1, 1)), ("30 / minute", (30, 60))])
def test_rates(rate, parsed):
    limit = inputs.with_rate(inputs.LIMITS["payment"], rate)
    assert (limit.count, limit.seconds) == parsed


@pytest.mark.parametrize("rate", ["10", "0/m", "-1/m", "1.5/s", "10/", "10/0s", "10/2h", "²/s"])
def test_an_invalid_rate_is_refused(rate):
    with pytest.raises(InputError):
        inputs.with_rate(inputs.LIMITS["payment"], rate)


@pytest.mark.parametrize(
    ("fields", "what"),
    [
        *(({"routes": (route,)}, "the home page") for route in ("* /", "GET /*", "* /index.php")),
        ({"routes": ("* /*.php",)}, "the health page"),
        *(({"routes": (route,)}, "the checkout") for route in ("* /rest", "POST /V1/guest-carts")),
        ({"kind": "admin", "routes": ("* /",)}, "the home page"),
        *(({"kind": "agent", "agents": (text,)}, "common browsers") for text in ("mozilla", "Safari")),
        *(
            ({"kind": "block", "networks": networks}, "all addresses")
            for networks in (("0.0.0.0/0",), ("0.0.0.0/2", "128.0.0.0/8"), ("2000::/3",), ("::/8",))
        ),
    ],
)
def test_a_lockout_is_refused_unless_the_rule_only_counts(fields, what):
    rule = Rule(**{"id": "a", "kind": "deny", **fields})
    with pytest.raises(InputError, match=what):
        inputs.refuse_lockout([rule], [rule], "/health_check.php")
    watched = Rule(**{"id": "a", "kind": "deny", "enforce": False, **fields})
    inputs.refuse_lockout([watched], [watched], "/health_check.php")


def test_any_accepted_text_is_one_word_of_a_map_and_matches_itself():
    generator, accepted = random.Random(57), 0
    for _ in range(500):
        text = "".join(generator.choices("aZ_/*%;'\"<#\\ é$\n.+0", k=generator.randint(3, 9)))
        for kind, parse in (("deny", lambda text: {"routes": inputs.parse_routes([f"/a{text}"])}), ("agent", None)):
            try:
                rule = Rule(id="a", kind=kind, **(parse(text) if parse else {"agents": inputs.parse_agents([text])}))
            except InputError:
                continue
            accepted += 1
            rule.check()
            keys = [key for entries in maps.render([rule], maps.Machine()).values() for key in entries]
            assert all(re.fullmatch(r"[!-~]+", key) and not set(key) & set("#;\"'") for key in keys), text
            for route in rule.routes:
                assert re.search(routes_expression([route]), route_of("PUT", route[2:])), text
    assert accepted > 100


def test_a_permanent_rule_returns_when_its_replacement_expires():
    def limit(count, expires=None):
        return (Rule(id="payment", kind="limit", count=count, seconds=60, expires=expires),)

    rules = RuleSet().with_rules(limit(9)).with_rules(limit(5, 50.0)).with_rules(limit(3, 100.0))
    assert [rules.active(now)["payment"].count for now in (0, 99, 100)] == [3, 3, 9]
    assert rules.with_rules(limit(7)).rules == limit(7)


@pytest.mark.parametrize(
    "fields", [{"id": "a b"}, {"networks": ["a"]}, {"routes": ["GET\n /"]}, {"key": "a:b"}, {"kind": "limit"}]
)
def test_a_node_refuses_a_rule_that_haproxy_could_not_load(fields):
    with pytest.raises(ValueError, match=r"invalid|network"):
        RuleSet.from_dict({"rules": [{"id": "a", "kind": "deny", **fields}]})


def test_a_time_limit_ends_a_permanent_maintenance():
    permanent, timed = ((Rule(id="maintenance", kind="maintenance", expires=expires),) for expires in (None, 50.0))
    assert "maintenance" not in RuleSet().with_rules(permanent).with_rules(timed).active(50)
