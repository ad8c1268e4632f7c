# SPDX-License-Identifier: GPL-3.0-or-later
"""Sanitization rules in ``.trivet/cleaning.yaml`` and the built-in preset."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.project.test_check import FILES, write
from trivet.errors import InputError
from trivet.paths import shop_directory
from trivet.release.project import check
from trivet.release.project.check import cleaning_rules
from trivet.release.project.cleaning import Method, preset

FILE = ".trivet/cleaning.yaml"


def write_rules(folder: Path, text: str) -> Path:
    return write(folder, {**FILES, FILE: text})


def test_no_file_means_no_rules(tmp_path: Path) -> None:
    assert cleaning_rules(write(tmp_path, FILES)) is None


def test_project_rules_extend_and_override_the_preset(tmp_path: Path) -> None:
    text = """
like: magento
tables:
  customer_entity: {columns: {lastname: keep, card: null, dob: ~}}
  sales_order: {keep: entity_id > 5}
  report_event: {columns: {store_id: "null"}}
target: {after: [true]}
"""
    rules = cleaning_rules(write_rules(tmp_path, text))
    assert rules is not None and not check(tmp_path).errors
    customer = {name: method for name, (method, _place) in rules.tables["customer_entity"].columns.items()}
    assert (customer["email"], customer["lastname"]) == (Method.EMAIL, Method.KEEP)
    assert customer["card"] is customer["dob"] is Method.NULL
    assert rules.tables["sales_order"].keep == "entity_id > 5" and rules.tables["sales_order"].columns
    assert rules.after == ("true",) and rules.kept == preset("magento").kept
    assert rules.tables["customer_entity"].columns["card"][1].line == 4


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("like: magneto\n", "1: like: unknown preset `magneto`; did you mean `magento`?"),
        ("tables:\n  a: drop\n", "2: tables.a: must be `truncate` or a mapping with `columns` or `keep`, not `drop`"),
        (
            "tables:\n  a:\n    columns:\n      b: mail\n",
            "4: tables.a.columns.b: `mail` is not a valid method; did you mean `email`",
        ),
    ],
)
def test_reports_errors_with_their_location(tmp_path: Path, text: str, told: str) -> None:
    folder = write_rules(tmp_path, text)
    assert check(folder).errors[0].text.startswith(f"{FILE}:{told}")
    with pytest.raises(InputError) as error:
        cleaning_rules(folder)
    assert error.value.message.startswith(f"{FILE}:{told}")


def test_the_demonstration_shop_has_rules() -> None:
    assert cleaning_rules(shop_directory()).after == ("php bin/store index:rebuild",)
