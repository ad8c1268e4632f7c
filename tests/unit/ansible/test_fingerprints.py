# SPDX-License-Identifier: GPL-3.0-or-later
"""Which roles an inventory change makes a converge run."""

from __future__ import annotations

import copy
from pathlib import Path
from unittest.mock import Mock

import pytest

from trivet.machines.ansible import fingerprints
from trivet.machines.ansible.tags import playbook_tags

TAGS = playbook_tags("site.yml") - {"edge", "grid"}
BASE = {"trivet_size": "6", "trivet_application": {"role": "trivet.commerce.store"}}


@pytest.fixture
def of(monkeypatch):
    def fingerprints_of(first=None, second=None, groups=()):
        hosts = {"n1": BASE | (first or {}), "n2": BASE | (second or {})}
        listing = {"_meta": {"hostvars": hosts}, "trivet_nodes": {"hosts": [*hosts, *groups]}}
        monkeypatch.setattr(fingerprints, "inventory_listing", lambda _path: copy.deepcopy(listing))
        return fingerprints.role_fingerprints(Mock(inventory=Path("/nowhere"), variables=hosts["n1"]), TAGS)

    return fingerprints_of


def differing(one, other):
    return {tag for tag in TAGS if one[tag] != other[tag]}


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, set()),
        ({"haproxy_queue_timeout_seconds": 5}, {"haproxy"}),
        ({"database_extra_settings": {"a": 1}}, {"database"}),
        ({"store_database_name": "other"}, {"application"}),
        ({"php_fpm_extensions": ["gmp"]}, {"application", "base", "php_fpm"}),
        ({"trivet_size": "12"}, set()),
        # Read by plugins, or of unknown use.
        ({"cache_enabled": True}, TAGS),
        ({"database_port": 3307}, TAGS),
        ({"mariadb_galera_port": 3307}, TAGS),
        ({"my_own": 1}, TAGS),
    ],
)
def test_variable_of_any_host_affects_the_roles_that_can_read_it(of, variables, expected):
    assert differing(of(), of(second=variables)) == expected


def test_variable_is_followed_through_other_variables(of):
    indirect = {"database_extra_settings": {"wait_timeout": "{{ haproxy_queue_timeout_seconds }}"}}
    assert differing(of(indirect), of(indirect | {"haproxy_queue_timeout_seconds": 5})) == {"database", "haproxy"}


def test_group_membership_affects_every_role(of):
    assert differing(of(), of(groups=["n3"])) == TAGS


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, set()),
        ({"haproxy_queue_timeout_seconds": "{{ lookup('env', 'QUEUE') }}"}, {"haproxy"}),
        ({"haproxy_queue_timeout_seconds": "{{ lookup('trivet.commerce.contract', 'nginx_port') }}"}, set()),
        ({"haproxy_cdn_secrets": ["{{\nlookup ('file', 'a') }}"]}, {"haproxy"}),
        ({"store_source": "/home/shop"}, {"application"}),
        ({"my_own": "{{ query('file', 'a') }}"}, TAGS),
        ({"trivet_application": {"role": "my_shop"}}, {"application"}),
        ({"php_source": {"key_file": "missing.asc"}}, {"base"}),
    ],
)
def test_role_with_unknown_inputs_has_no_fingerprint(of, variables, expected):
    assert {tag for tag, fingerprint in of(variables).items() if fingerprint is None} == expected


@pytest.mark.parametrize(
    ("value", "is_sized"),
    [
        (512, False),
        ("search_heap_mib", False),
        ("{{ other }}", False),
        ("{{ trivet_sizing.memory_mib // 2 }}", True),
        ("{{ php_fpm_max_children * 10 }}", True),
        ({"a": ["{{ ansible_facts['memtotal_mb'] }}"]}, True),
    ],
)
def test_variables_computed_from_the_size_are_found(of, value, is_sized):
    of({"trivet_sizing": "{{ ansible_facts['memtotal_mb'] }}"}, {"my_own": value})
    assert fingerprints.size_expressions(Mock()) == ["my_own"] * is_sized
