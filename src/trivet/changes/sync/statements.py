# SPDX-License-Identifier: GPL-3.0-or-later
"""Translate a project's sanitization rules into SQL, and reject rules that do not match the database."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from trivet.changes.sync.email_scan import address_prefilter, pattern
from trivet.changes.sync.schema import BINARIES, NUMBERS, TEXTS, Column, Schema
from trivet.errors import InputError
from trivet.node.common.sql import identifier, literal
from trivet.release.project.cleaning import FILE, Method, RuleLocation, Rules, TableRule
from trivet.release.project.findings import ProjectFinding, did_you_mean

SALT = "@trivet_salt"
"""A session variable with a new random value for each run, so that replacements cannot be traced to the originals."""
PLACEHOLDER_ADDRESS = "hidden@example.com"
FAKE_NAMES = (
    *("Ada", "Alan", "Anna", "Ben", "Clara", "Dora", "Emil", "Emma", "Erik", "Fay", "Finn", "Greta", "Hugo", "Ida"),
    *("Ivan", "Jana", "Jonas", "Karl", "Lena", "Leo", "Lisa", "Marie", "Max", "Mia", "Nils", "Nora", "Olga", "Otto"),
    *("Paul", "Pia", "Rosa", "Sam", "Sara", "Theo", "Tom", "Una", "Vera", "Viktor", "Wanda", "Zoe"),
)
FIRST_TEST_ADDRESS = 192 << 24 | 2 << 8
"""192.0.2.0 as a number (RFC 5737)."""


PERSONAL = re.compile(
    r"(^|_)(e?mail|(first|last|full|sur|middle)_?name|(tele|mobile|cell)?_?phone|mobile|fax|street|birth(day|date)?|dob"
    r"|iban|passport|ssn|vat_id|taxvat|remote_ip|remote_addr|ip_addr(ess)?|ip)(_|$)",
    re.IGNORECASE,
)
"""Matches column names that suggest personal data."""
EMPTIED = "emptied"
"""The description of a step that empties a table."""
PERSONAL_TYPES = TEXTS | BINARIES | {"date", "datetime"}


@dataclass(frozen=True, slots=True)
class Step:
    """One SQL statement for a table, with its description in ``what``."""

    table: str
    sql: str
    what: str


def sanitize_steps(rules: Rules, schema: Schema) -> tuple[Step, ...]:
    """Return the statements that sanitize a database. They require :data:`SALT` to be set.

    Raises:
        InputError: rules do not match the database. Each is listed with its file, line and key.
    """
    problems = sorted(_problems(rules, schema))
    if problems:
        raise InputError("\n".join(finding.text for finding in problems))
    present = [(name, rule) for name, rule in rules.tables.items() if name in schema]
    # Empty tables first, which leaves fewer rows for the other steps.
    result = [Step(name, _empty_table_sql(name, schema[name]), EMPTIED) for name, rule in present if rule.truncate]
    for name, rule in present:
        if rule.keep:
            sql = f"DELETE FROM {identifier(name)} WHERE ({rule.keep}) IS NOT TRUE"
            result.append(Step(name, sql, f"rows kept where {rule.keep}"))
    result += [step for name, rule in present if (step := _update(name, rule, schema[name], rules.addresses))]
    return tuple(result)


def _empty_table_sql(name: str, columns: Mapping[str, Column]) -> str:
    """Return SQL that empties a table. A system-versioned one cannot be truncated, but dumps omit its history."""
    versioned = any(column.versioned for column in columns.values())
    return f"DELETE FROM {identifier(name)}" if versioned else f"TRUNCATE TABLE {identifier(name)}"


def columns_without_rule(rules: Rules, schema: Schema) -> tuple[str, ...]:
    """Return the columns that look personal but have no rule. The e-mail scan would miss a name left in them."""
    return tuple(
        f"{table}.{name}"
        for table, columns in schema.items()
        if not (table in rules.tables and rules.tables[table].truncate)
        for name, column in columns.items()
        if column.type in PERSONAL_TYPES and PERSONAL.search(name)
        if not (table in rules.tables and name in rules.tables[table].columns)
    )


def _problems(rules: Rules, schema: Schema) -> Iterator[ProjectFinding]:
    preset_tables = [name for name, rule in rules.tables.items() if rule.place.optional]
    if preset_tables and not schema.keys() & rules.tables.keys():
        yield ProjectFinding(FILE, 1, "like", "no rule matches a table of this database, so nothing would be sanitized")
    places = [(name, rule.place) for name, rule in rules.tables.items()]
    for name, place in (*places, *((name, place) for name, (_condition, place) in rules.kept.items())):
        if name not in schema and not place.optional:
            yield _finding(place, f"the database has no table `{name}`{did_you_mean(name, schema)}")
    for name in rules.tables.keys() & schema.keys():
        for column, (method, place) in rules.tables[name].columns.items():
            if column in schema[name]:
                if problem := _method_problem(method, schema[name][column]):
                    yield _finding(place, problem)
            elif not place.optional:
                yield _finding(place, f"table `{name}` has no column `{column}`{did_you_mean(column, schema[name])}")


def _finding(place: RuleLocation, message: str) -> ProjectFinding:
    return ProjectFinding(place.file, place.line, place.key, message)


def _method_problem(method: Method, column: Column) -> str:
    """Return why a method cannot be applied to a column, or an empty string."""
    if column.generated:
        return "this column is generated: sanitize the columns that it is computed from"
    if method is Method.KEEP or (method is Method.NULL and (column.nullable or column.type in TEXTS)):
        return ""
    if method is Method.NULL:
        return "this column cannot be null"
    if method is Method.IP and column.type in NUMBERS:
        return ""
    if column.type not in TEXTS:
        return f"`{method}` needs a text column, but this column is {column.type}"
    minimum = {Method.EMAIL: 28, Method.IP: 11, Method.TEXT: len(PLACEHOLDER_ADDRESS)}.get(method, 0)
    return (
        f"`{method}` needs {minimum} characters, but this column has {column.length}" if column.length < minimum else ""
    )


def _update(name: str, rule: TableRule, columns: Mapping[str, Column], addresses: Collection[str]) -> Step | None:
    """Return one UPDATE for all of a table's columns, or None if there is nothing to change."""
    methods = {
        column: method
        for column, (method, _place) in rule.columns.items()
        if column in columns and method is not Method.KEEP
    }
    if rule.truncate or not methods:
        return None
    changes = [
        f"{identifier(column)} = {replacement(method, columns[column], addresses)}"
        for column, method in methods.items()
    ]
    # Few free-text values contain an address, so filter the rows first.
    prefilter = " OR ".join(address_prefilter(identifier(column)) for column in methods)
    where = f" WHERE {prefilter}" if set(methods.values()) == {Method.TEXT} else ""
    what = ", ".join(f"{column}: {method}" for column, method in methods.items())
    return Step(name, f"UPDATE {identifier(name)} SET {', '.join(changes)}{where}", what)


def replacement(method: Method, column: Column, addresses: Collection[str] = ()) -> str:
    """Return the SQL expression that replaces a value. NULL and empty values stay unchanged.

    Args:
        addresses: e-mail addresses that may remain in free text.
    """
    name = identifier(column.name)
    if method is Method.NULL:
        return "NULL" if column.nullable else "''"
    if method is Method.TEXT:
        return f"REGEXP_REPLACE({name}, {literal(pattern(addresses))}, '{PLACEHOLDER_ADDRESS}')"
    digest = f"SHA2(CONCAT({SALT}, LOWER({name})), 256)"
    number = f"CONV(LEFT({digest}, 7), 16, 10)"
    if method is Method.IP and column.type in NUMBERS:
        return f"IF({name} IS NULL, NULL, {FIRST_TEST_ADDRESS + 1} + {number} % 254)"
    expression = {
        Method.EMAIL: f"CONCAT(LEFT({digest}, 16), '@example.com')",
        Method.NAME: f"ELT(1 + {number} % {len(FAKE_NAMES)}, {', '.join(map(literal, FAKE_NAMES))})",
        Method.PHONE: f"CONCAT('+1 555 ', LPAD({number} % 10000000, 7, '0'))",
        Method.ADDRESS: f"CONCAT(1 + {number} % 200, ' Sample Street')",
        Method.IP: f"CONCAT('192.0.2.', 1 + {number} % 254)",
        Method.HASH: f"LEFT({digest}, 32)",
    }[method]
    return f"IF({name} = '', '', LEFT({expression}, {column.length}))"
