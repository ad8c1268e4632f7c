# SPDX-License-Identifier: GPL-3.0-or-later
"""Rules are translated to SQL or rejected with their location. tests/scratch runs the SQL on a real server."""

from __future__ import annotations

from collections.abc import Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.changes.sync.exchange import Contents, exchange, swap_database_names
from trivet.changes.sync.preserved_data import merge_rows_sql
from trivet.changes.sync.schema import Column, parse_schema
from trivet.changes.sync.statements import columns_without_rule, sanitize_steps
from trivet.errors import InputError
from trivet.release.project.cleaning import Method, RuleLocation, Rules, TableRule, preset

TYPES = ("varchar", "text", "int", "date", "blob", "decimal")
NAMES = st.sampled_from("abcdef")
SCHEMAS = st.dictionaries(
    NAMES,
    st.dictionaries(NAMES, st.tuples(st.sampled_from(TYPES), st.integers(1, 300), st.booleans()), min_size=1),
    min_size=1,
)
RULES = st.dictionaries(NAMES, st.dictionaries(NAMES, st.sampled_from(Method)))


def rules_of(said: Mapping[str, Mapping[str, Method]], *, optional: bool = False) -> Rules:
    place = RuleLocation("f", 1, "k", optional)
    return Rules({t: TableRule(place, columns={c: (m, place) for c, m in said[t].items()}) for t in said})


@given(SCHEMAS, RULES)
def test_rule_is_applied_or_rejected_but_never_ignored(
    given_schema: dict[str, dict[str, tuple[str, int, bool]]], said: dict[str, dict[str, Method]]
) -> None:
    schema = {t: {c: Column(c, *what) for c, what in columns.items()} for t, columns in given_schema.items()}
    missing = [t for t in said if t not in schema]
    missing += [f"{t}.{c}" for t in said if t in schema for c in said[t] if c not in schema[t]]
    try:
        made = sanitize_steps(rules_of(said), schema)
    except InputError as error:
        assert len(error.message.splitlines()) >= max(1, len(missing))
        return
    assert not missing
    changed = {(step.table, part.partition(":")[0]) for step in made for part in step.what.split(", ")}
    assert changed == {(t, c) for t in said for c, method in said[t].items() if method is not Method.KEEP}


@given(SCHEMAS, RULES)
def test_built_in_rule_need_not_match_every_shop(
    given_schema: dict[str, dict[str, tuple[str, int, bool]]], said: dict[str, dict[str, Method]]
) -> None:
    schema = {t: {c: Column(c, "varchar", 255) for c in columns} for t, columns in given_schema.items()}
    if said and not said.keys() & schema.keys():
        with pytest.raises(InputError, match="no rule matches"):
            sanitize_steps(rules_of(said, optional=True), schema)
    else:
        assert {step.table for step in sanitize_steps(rules_of(said, optional=True), schema)} <= set(schema)


@pytest.mark.parametrize(
    ("method", "column", "problem"),
    [
        (Method.EMAIL, Column("c", "varchar", 20), "`email` needs 28 characters, but this column has 20"),
        (Method.NAME, Column("c", "int"), "`name` needs a text column, but this column is int"),
        (Method.NULL, Column("c", "date", nullable=False), "this column cannot be null"),
        (Method.HASH, Column("c", "varchar", 9, generated=True), "this column is generated"),
        (Method.IP, Column("c", "smallint"), "`ip` needs a text column, but this column is smallint"),
    ],
)
def test_reports_a_method_that_does_not_fit_the_column(method: Method, column: Column, problem: str) -> None:
    with pytest.raises(InputError, match=f"^f:1: k: {problem}"):
        sanitize_steps(rules_of({"t": {"c": method}}), {"t": {"c": column}})


def test_reports_personal_looking_columns_without_a_rule() -> None:
    names = ("customer_email", "firstname", "phone", "mailing", "ship", "zip", "remote_ip", "email_sent")
    schema = {name: {column: Column(column, "varchar", 99) for column in names} for name in ("a", "b")}
    schema["b"]["email_sent"] = Column("email_sent", "smallint")
    place = RuleLocation("f", 1, "k")
    rules = Rules(
        {
            "a": TableRule(place, truncate=True),
            "b": TableRule(place, columns={"phone": (Method.KEEP, place)}),
        }
    )
    assert columns_without_rule(rules, schema) == ("b.customer_email", "b.firstname", "b.remote_ip")


def test_magento_rules_empty_tables_first() -> None:
    rules = preset("magento")
    schema = {name: {c: Column(c, "varchar", 255) for c in rule.columns} for name, rule in rules.tables.items()}
    made = sanitize_steps(rules, schema)
    verbs = [step.sql.split()[0] for step in made]
    assert verbs == sorted(verbs) and len(made) == len(rules.tables)


def test_parses_the_schema_query_output() -> None:
    rows = "t\tid\tint\t0\t0\t0\t1\nt\tname\tvarchar\t64\t1\t0\t0\n"
    assert parse_schema(rows)["t"] == {
        "id": Column("id", "int", 0, False, False, True),
        "name": Column("name", "varchar", 64),
    }


def test_swaps_all_tables_in_one_statement() -> None:
    old = Contents.read("table\ta\nview\tv\ntrigger\tt\n")
    lines = exchange("shop", old, "away", ("a", "b"), "new").splitlines()
    assert lines[1:] == [
        "DROP TRIGGER `shop`.`t`;",
        "RENAME TABLE `shop`.`a` TO `away`.`a`, `new`.`a` TO `shop`.`a`, `new`.`b` TO `shop`.`b`;",
        "DROP VIEW `shop`.`v`;",
        "-- end",
    ]
    assert (
        all(len(name) <= 64 for name in swap_database_names("x" * 64)) and len(set(swap_database_names("x" * 64))) == 2
    )


def test_partially_preserved_rows_get_new_ids() -> None:
    schema = {"t": {"id": Column("id", "int", counted=True), "a": Column("a", "text")}}
    older = {"t": {"id": Column("id", "int", counted=True)}}
    assert "(`a`) SELECT `a` FROM `own`.`t`" in merge_rows_sql("t", "a = 1", schema, schema, "own")
    assert "(`id`) SELECT `id` FROM `own`.`t`" in merge_rows_sql("t", "all", schema, older, "own")
