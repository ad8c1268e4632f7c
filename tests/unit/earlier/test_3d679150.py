# SPDX-License-Identifier: GPL-3.0-or-later
"""The current readers return the values of the kinds that commit 3d679150 added."""

from __future__ import annotations

import gzip
from unittest.mock import Mock

from tests.unit.earlier.fixtures import NOW, SECRET, is_whole, opens
from trivet.machines.ansible import load_environment
from trivet.model.previews import PreviewSettings
from trivet.operations import export, previews
from trivet.push.preview_page import page_path, render_page
from trivet.push.preview_store import PreviewStore
from trivet.push.settings import Project

PROJECT = Project("shop", {"production": "shop"}, ())


@opens("grid/previews")
def test_preview(stored) -> None:
    store = PreviewStore("shop", stored / "grid/previews")
    (preview,) = map(store.find, store.numbers())
    assert is_whole(preview, stored / "grid/previews/shop/12.json") and store.rate_limited_until == NOW + 60
    assert "Opening application shop" in render_page(store, page_path(preview))


@opens("grid/webhook")
def test_preview_token(stored, monkeypatch) -> None:
    monkeypatch.setattr(previews, "SECRETS_DIRECTORY", stored / "grid/webhook")
    for name in ("PullRequests", "branches_with_deploy_key", "local_integration", "read_settings"):
        monkeypatch.setattr(previews, name, Mock())
    settings = PreviewSettings("github", "https://api.example", "me/shop")
    previews._updater(PROJECT, settings, print)
    previews.PullRequests.assert_called_once_with(settings, SECRET)


@opens("grid/exports")
def test_export_database(stored, monkeypatch) -> None:
    monkeypatch.setattr(export, "EXPORTS", stored / "grid/exports")
    monkeypatch.setattr(export.LocalExports, "_rules_file", b"like: magento\n")
    file = export.LocalExports(PROJECT, "production", print).database_file()
    assert file.name.startswith("20261228-000000.") and gzip.decompress(file.read_bytes()) == b"DO 1;\n"


@opens("shop", "config")
def test_grown_inventory(stored) -> None:
    environment = load_environment(str(stored / "shop"))
    assert [(node.name, node.node_id, node.address) for node in environment.nodes] == [
        (f"shop-{number}", number, f"192.0.2.1{number}") for number in (1, 2, 3)
    ]
    assert environment.gateways == ("192.0.2.21", "192.0.2.22", "192.0.2.23")
