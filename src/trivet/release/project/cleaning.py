# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the optional ``.trivet/cleaning.yaml``: how ``trivet sync`` sanitizes personal data from production.

``like: magento`` starts from the preset in ``magento.yaml``. Tables and columns of a preset are skipped if the database
lacks them; those that the project lists itself must exist.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path

from trivet.release.project.findings import Report, did_you_mean
from trivet.release.project.keys import CLEANING, CLEANING_MEDIA, CLEANING_TABLE, CLEANING_TARGET
from trivet.release.project.reader import Leaf, Table, read
from trivet.release.project.section import Section

FILE = ".trivet/cleaning.yaml"
PRESETS: Mapping[str, Path] = {"magento": Path(__file__).with_name("magento.yaml")}
TRUNCATE = "truncate"
_ADDRESS = re.compile(r"[^\s@*]*@[^\s@*]+")
"""A full email address, or ``@domain``."""


class Method(StrEnum):
    """How a column is sanitized. Equal values get equal replacements, so joins still match."""

    EMAIL = "email"
    NAME = "name"
    PHONE = "phone"
    ADDRESS = "address"
    IP = "ip"
    HASH = "hash"
    TEXT = "text"
    NULL = "null"
    KEEP = "keep"


METHODS: Mapping[Method, str] = {
    Method.EMAIL: "a fake address at example.com",
    Method.NAME: "a fake first name",
    Method.PHONE: "a fake number that starts with +1 555",
    Method.ADDRESS: "a fake street address",
    Method.IP: "an address in the reserved range 192.0.2.0/24",
    Method.HASH: "a meaningless string of letters and digits",
    Method.TEXT: "the same text with email addresses replaced",
    Method.NULL: "an empty value",
    Method.KEEP: "the original value; overrides a rule from `like`",
}


@dataclass(frozen=True, slots=True)
class RuleLocation:
    """Where a rule is defined.

    Attributes:
        optional: The rule comes from a preset, so its table or column need not exist.
    """

    file: str
    line: int
    key: str
    optional: bool = False


@dataclass(frozen=True, slots=True)
class TableRule:
    """How a table is sanitized.

    Attributes:
        truncate: Delete all rows.
        keep: SQL condition for the rows to retain; empty for all.
        columns: Method and rule location by column name.
    """

    place: RuleLocation
    truncate: bool = False
    keep: str = ""
    columns: Mapping[str, tuple[Method, RuleLocation]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Rules:
    """The parsed sanitization rules.

    Attributes:
        addresses: Email addresses that may remain, either complete or as ``@domain``.
        kept: By table, the SQL condition for rows that keep the target's values; ``all`` for every row.
        settings: ``core_config_data`` values to set in the target, by path; ``{url}`` is its primary URL.
        after: Application commands to run in the target afterwards.
        mounts: Mounts to copy.
        left_out: ``tar`` patterns for paths to exclude from those mounts.
    """

    tables: Mapping[str, TableRule] = field(default_factory=dict)
    addresses: tuple[str, ...] = ()
    kept: Mapping[str, tuple[str, RuleLocation]] = field(default_factory=dict)
    settings: Mapping[str, str] = field(default_factory=dict)
    after: tuple[str, ...] = ()
    mounts: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()

    def over(self, base: Rules) -> Rules:
        """Return ``base`` extended and overridden by these rules."""
        tables = dict(base.tables)
        for name, rule in self.tables.items():
            base_rule = tables.get(name)
            if base_rule is not None and not rule.truncate:
                columns = {**base_rule.columns, **rule.columns}
                rule = replace(rule, keep=rule.keep or base_rule.keep, columns=columns)
            tables[name] = rule
        return Rules(
            tables=tables,
            addresses=(*base.addresses, *self.addresses),
            kept={**base.kept, **self.kept},
            settings={**base.settings, **self.settings},
            after=self.after or base.after,
            mounts=self.mounts or base.mounts,
            left_out=(*base.left_out, *self.left_out),
        )


def read_cleaning(table: Table | None, report: Report) -> Rules | None:
    """Parse the rules and add problems to ``report``. Return None if there is no file (``table`` is None)."""
    if table is None:
        return None
    top = Section(table, FILE, report)
    rules = _read_rules(top)
    name = top.text("like")
    if not name:
        return rules
    if name not in PRESETS:
        top.error("like", f"unknown preset `{name}`{did_you_mean(name, PRESETS) or '; the only preset is magento'}")
        return rules
    return rules.over(preset(name))


def preset(name: str) -> Rules:
    path = PRESETS[name]
    report = Report()
    table = read(path.read_bytes(), path.name, report)
    assert table is not None and not report.errors, report.errors
    rules = _read_rules(Section(table, path.name, report))
    assert not report.errors and not report.warnings, (report.errors, report.warnings)
    return rules


def _read_rules(top: Section) -> Rules:
    # Unknown keys are errors: a typo would leave personal data unsanitized, and `trivet sync` shows no warnings.
    top.check_keys(CLEANING, strict=True)
    tables = top.section("tables")
    target = top.section("target", CLEANING_TARGET, strict=True)
    kept, settings = target.section("keep"), target.section("settings")
    media = top.section("media", CLEANING_MEDIA, strict=True)
    return Rules(
        tables={name: _read_table_rule(tables, name) for name in tables},
        addresses=_read_addresses(top),
        kept={name: (kept.text(name), _rule_location(kept, name)) for name in kept},
        settings=settings.text_values(),
        after=target.texts("after"),
        mounts=media.texts("mounts"),
        left_out=media.texts("exclude"),
    )


def _read_addresses(top: Section) -> tuple[str, ...]:
    addresses = tuple(address.strip() for address in top.texts("addresses"))
    for address in addresses:
        if not _ADDRESS.fullmatch(address):
            domain = address.removeprefix("*").removeprefix("@")
            hint = (
                f"write `@{domain}` for the whole domain" if _ADDRESS.fullmatch(f"@{domain}") else "write name@domain"
            )
            top.error("addresses", f"`{address}` is not a valid email address; {hint}")
    return addresses


def _read_table_rule(tables: Section, name: str) -> TableRule:
    place = _rule_location(tables, name)
    if isinstance(tables.value(name), Leaf):
        value = tables.text(name)
        if value != TRUNCATE:
            tables.error(name, f"must be `{TRUNCATE}` or a mapping with `columns` or `keep`, not `{value}`")
        return TableRule(place, truncate=True)
    section = tables.section(name, CLEANING_TABLE, strict=True)
    columns = section.section("columns")
    methods = {key: (_read_method(columns, key), _rule_location(columns, key)) for key in columns}
    return TableRule(place, keep=section.text("keep"), columns=methods)


def _read_method(columns: Section, name: str) -> Method:
    # An unquoted `null` is parsed as an empty value and means the method `null`.
    value = columns.text(name) or Method.NULL
    if value in list(Method):
        return Method(value)
    columns.error(
        name, f"`{value}` is not a valid method{did_you_mean(value, list(Method))}; use one of {', '.join(Method)}"
    )
    return Method.NULL


def _rule_location(section: Section, key: str) -> RuleLocation:
    return RuleLocation(section.file, section.line(key), section.name(key), optional=section.file != FILE)
