# SPDX-License-Identifier: GPL-3.0-or-later
"""Input validation of the ``solr`` role."""

from __future__ import annotations

import pytest

from tests.templates.conftest import Environment

ON = {"solr_enabled": True, "solr_archive_sha512": "0" * 128}


@pytest.mark.parametrize(
    ("name", "value"),
    [("solr_archive_sha512", ""), ("solr_archive", "solr.tgz"), ("solr_archive", "/no/solr.tgz"), ("solr_heap_mib", 1)],
)
def test_invalid_variable_is_named_in_the_error(production: Environment, name: str, value: object) -> None:
    (complaint,) = production.value("solr", production.nodes[0], "__solr_complaints", **{**ON, name: value})
    assert name in complaint
