# SPDX-License-Identifier: GPL-3.0-or-later
"""`trivet cache` validates its input before it contacts a node."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from tests.unit.deploy.test_compose import environment
from trivet.errors import InputError
from trivet.node.specs.registry import terms_of
from trivet.operations import cache

NO_URLS = (" ", "ftp://a.example/", "https://[", "https://a@b.example/", "/a\r\nKeys: b", "/" + "a" * 4000)


@pytest.fixture(autouse=True)
def no_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(cache, "Nodes")


@pytest.mark.parametrize(
    "given",
    [
        {},
        {"everything": True, "tags": ["a"]},
        {"tags": ["a" * 4000] * 7},
        *({"tags": [tag]} for tag in ("", "a b", "a,b", "a\n")),
        *({"urls": [url]} for url in NO_URLS),
    ],
)
def test_rejects_an_invalid_purge(given: dict[str, Any]) -> None:
    with pytest.raises(InputError) as raised:
        cache.purge_cache(replace(environment(), terms=terms_of({"cache_enabled": True})), **given)
    assert raised.value.next_command


def test_fails_if_the_cache_is_disabled() -> None:
    with pytest.raises(InputError, match="no page cache"):
        cache.explain_page(environment(), "/")
