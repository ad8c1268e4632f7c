# SPDX-License-Identifier: GPL-3.0-or-later
"""``.trivet/cleaning.yaml``: what becomes of personal data when they leave production. Optional; `trivet sync` asks it.

``like: magento`` begins with the rules in ``magento.yaml`` beside this module. Of those, a table or column that a
database does not have is passed over; one that the project names itself must be there.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path

from trivet.release.project.findings import Report, near
from trivet.release.project.keys import CLEANING, CLEANING_MEDIA, CLEANING_TABLE, CLEANING_TARGET
from trivet.release.project.reader import Leaf, Table, read
from trivet.release.project.section import Section, as_text

FILE = ".trivet/cleaning.yaml"
PRESETS: Mapping[str, Path] = {"magento": Path(__file__).with_name("magento.yaml")}
TRUNCATE = "truncate"
_ADDRESS = re.compile(r"[^\s@*]*@[^\s@*]+")
"""A whole one, or that of a domain."""


class Method(StrEnum):
    """What becomes of a column's values. Equal ones stay equal, so that tables still fit together."""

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
    Method.EMAIL: "another address, at example.com",
    Method.NAME: "another first name",
    Method.PHONE: "another number, after +1 555",
    Method.ADDRESS: "another street and number",
    Method.IP: "an address of 192.0.2.0/24, which nobody has",
    Method.HASH: "letters and digits that say nothing",
    Method.TEXT: "the text, with e-mail addresses in it replaced",
    Method.NULL: "nothing",
    Method.KEEP: "what it is: takes a rule of `like` back",
}


@dataclass(frozen=True, slots=True)
class Place:
    """Where a rule stands.

    Attributes:
        optional: it came by ``like``: what it is about need not be there.
    """

    file: str
    line: int
    key: str
    optional: bool = False


@dataclass(frozen=True, slots=True)
class TableRule:
    """What becomes of a table.

    Attributes:
        truncate: all rows go.
        keep: condition that the rows fulfil which stay; empty for all.
        columns: methods with their places, by column.
    """

    place: Place
    truncate: bool = False
    keep: str = ""
    columns: Mapping[str, tuple[Method, Place]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Rules:
    """All that the file says.

    Attributes:
        tables: by name.
        addresses: e-mail addresses that may stay: whole ones, or ``@`` and a domain.
        kept: by table, the condition of those rows that the target keeps as its own has them; ``all`` for each.
        settings: values of Magento's ``core_config_data`` in the target, by path; ``{url}`` is its main address.
        after: commands of the application that follow in the target.
        mounts: whose files are copied.
        left_out: names of files and folders in them that are not, as ``tar`` has patterns.
    """

    tables: Mapping[str, TableRule] = field(default_factory=dict)
    addresses: tuple[str, ...] = ()
    kept: Mapping[str, tuple[str, Place]] = field(default_factory=dict)
    settings: Mapping[str, str] = field(default_factory=dict)
    after: tuple[str, ...] = ()
    mounts: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()

    def over(self, base: Rules) -> Rules:
        """These, where they say something, and else those of a base."""
        tables = dict(base.tables)
        for name, rule in self.tables.items():
            below = tables.get(name)
            if below is not None and not rule.truncate:
                columns = {**below.columns, **rule.columns}
                rule = replace(rule, keep=rule.keep or below.keep, columns=columns)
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
    """The rules of a project; None where it has none. What is wrong is told.

    Args:
        table: the file's content; None when there is no file.
        report: takes what is wrong.
    """
    if table is None:
        return None
    top = Section(table, FILE, (), report)
    own = _rules(top, optional=False)
    name = top.text("like")
    if not name:
        return own
    if name not in PRESETS:
        top.error("like", f"there are no rules for `{name}`{near(name, PRESETS) or '; there are some for magento'}")
        return own
    return own.over(preset(name))


def preset(name: str) -> Rules:
    """The rules that come with Trivet for an application."""
    path = PRESETS[name]
    report = Report()
    table = read(path.read_bytes(), path.name, report)
    assert table is not None and not report.errors, report.errors
    rules = _rules(Section(table, path.name, (), report), optional=True)
    assert not report.errors and not report.warnings, (report.errors, report.warnings)
    return rules


def _rules(top: Section, *, optional: bool) -> Rules:
    # What nobody reads would leave personal data as they are, and `trivet sync` shows no warnings.
    top.only(CLEANING, strict=True)
    tables = top.section("tables")
    target = top.section("target")
    target.only(CLEANING_TARGET, strict=True)
    kept, settings = target.section("keep"), target.section("settings")
    media = top.section("media")
    media.only(CLEANING_MEDIA, strict=True)
    return Rules(
        tables={pair.key: _table(tables, pair.key, optional=optional) for pair in tables},
        addresses=_addresses(top),
        kept={pair.key: (kept.text(pair.key), _place(kept, pair.key, optional=optional)) for pair in kept},
        settings={pair.key: settings.text(pair.key) for pair in settings},
        after=target.texts("after"),
        mounts=media.texts("mounts"),
        left_out=media.texts("exclude"),
    )


def _addresses(top: Section) -> tuple[str, ...]:
    found = tuple(address.strip() for address in top.texts("addresses"))
    for address in found:
        if not _ADDRESS.fullmatch(address):
            domain = address.removeprefix("*").removeprefix("@")
            hint = (
                f"write `@{domain}` for the whole domain" if _ADDRESS.fullmatch(f"@{domain}") else "write name@domain"
            )
            top.error("addresses", f"`{address}` is no address; {hint}")
    return found


def _table(tables: Section, name: str, *, optional: bool) -> TableRule:
    place = _place(tables, name, optional=optional)
    pair = tables.table.get(name)
    if pair is not None and isinstance(pair.value, Leaf):
        word = as_text(pair.value)
        if word != TRUNCATE:
            tables.error(name, f"`{word}` is neither `{TRUNCATE}` nor a mapping with `columns` or `keep`")
        return TableRule(place, truncate=True)
    section = tables.section(name)
    section.only(CLEANING_TABLE, strict=True)
    columns = section.section("columns")
    return TableRule(
        place,
        keep=section.text("keep"),
        columns={
            pair.key: (_method(columns, pair.key), _place(columns, pair.key, optional=optional)) for pair in columns
        },
    )


def _method(columns: Section, name: str) -> Method:
    # An unquoted null is YAML's own, and means the same.
    word = columns.text(name) or Method.NULL
    if word in list(Method):
        return Method(word)
    columns.error(name, f"`{word}` is no method{near(word, list(Method))}; there are {', '.join(Method)}")
    return Method.NULL


def _place(section: Section, key: str, *, optional: bool) -> Place:
    return Place(section.file, section.line(key), section.name(key), optional)
