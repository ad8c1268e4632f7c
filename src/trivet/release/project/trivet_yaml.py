# SPDX-License-Identifier: GPL-3.0-or-later
"""``.trivet.yaml``: what Trivet alone wants to know of an application. Optional; the platform does not read it."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from trivet.node.specs.magento import STATIC_AUTO, STATIC_ON_DEPLOY
from trivet.release.project.composer import CONSTANT_TAG
from trivet.release.project.findings import Report, near
from trivet.release.project.keys import OWN, OWN_APPLICATION
from trivet.release.project.reader import Table
from trivet.release.project.section import TRUTHS, Section, as_written
from trivet.user_input import host, is_host

FILE = ".trivet.yaml"
HOLDS = ("auto", "always", "never")
STATIC_MODES = (STATIC_AUTO, STATIC_ON_DEPLOY)
STORE = re.compile(r"((store|website):)?[A-Za-z][A-Za-z0-9_]{0,31}")
MANAGED = {"crypt": "run `trivet magento key ENV FILE`", "install": "Trivet keeps the installation date"}
"""Keys of ``env.php`` that a repository must not set, each with advice."""


@dataclass(frozen=True)
class Own:
    """What a project says of one application to Trivet.

    Attributes:
        health_page: path that a node must answer with 200 to get requests.
        warm_up: pages that are asked before a release gets traffic.
        hold: whether requests wait while a release is switched: ``auto`` (ask Magento; for another application
            ``always``), ``always``, ``never``, or a command that exits 0 for no and 2 for yes.
        nodejs: Node.js version of the build; empty for what the repository declares.
        static: when the built-in recipe generates static content.
        stores: ``CODE``, ``store:CODE`` or ``website:CODE`` by host name, written as in the routes.
        env: values that the built-in recipe merges into ``env.php``.
        public: prefixes of URL paths that are exempt from the rules for a Magento's private files.
    """

    health_page: str = "/health_check.php"
    warm_up: tuple[str, ...] = ("/",)
    hold: str = "auto"
    nodejs: str = ""
    static: str = STATIC_AUTO
    stores: Mapping[str, str] = field(default_factory=dict)
    env: Mapping[str, Any] = field(default_factory=dict)
    public: tuple[str, ...] = ()

    @property
    def hold_command(self) -> str | None:
        """The command that decides; None where a word does."""
        return None if self.hold in HOLDS else self.hold

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return {**asdict(self), "warm_up": list(self.warm_up), "public": list(self.public)}


def read_own(table: Table | None, applications: Sequence[str], report: Report) -> dict[str, Own]:
    """What is said of each application, defaults filled in; what is wrong is told.

    Args:
        table: the file's content; None when there is none.
        applications: names of the project's applications.
        report: takes what is wrong.
    """
    found = {name: Own() for name in applications}
    if table is None:
        return found
    top = Section(table, FILE, (), report)
    top.only(OWN)
    said = top.section("applications")
    for pair in said:
        if pair.key not in found:
            said.error(pair.key, f"there is no application `{pair.key}`{near(pair.key, applications)}")
            continue
        found[pair.key] = _own(said.section(pair.key))
    return found


def _own(section: Section) -> Own:
    section.only(OWN_APPLICATION)
    own = Own(
        health_page=section.text("health_page", Own.health_page),
        warm_up=section.texts("warm_up", Own.warm_up),
        hold=section.command("hold", Own.hold),
        nodejs=section.text("nodejs"),
        static=section.text("static", Own.static),
        stores=_stores(section.section("stores")),
        env=_env(section.section("env")),
        public=section.texts("public", ()),
    )
    for prefix in own.public:
        if not re.fullmatch(r"/[^\x00-\x1f\x7f*?]+", prefix):
            section.error("public", f"`{prefix}` must be the start of a path, such as `/media/import/feeds/`")
    if own.static not in STATIC_MODES:
        section.error("static", f"`{own.static}` must be {' or '.join(STATIC_MODES)}{near(own.static, STATIC_MODES)}")
    if not own.health_page.startswith("/"):
        section.error("health_page", f"`{own.health_page}` is no path: it begins with a slash")
    for page in own.warm_up:
        if not page.startswith("/"):
            section.error("warm_up", f"`{page}` is no path: it begins with a slash")
    if (wrong := _wrong_hold(own.hold)) is not None:
        section.error("hold", wrong)
    return own


def _stores(section: Section) -> dict[str, str]:
    stores = {}
    for pair in section:
        name, code = host(pair.key), section.text(pair.key)
        if not is_host(name.replace("{default}", "example.com")):
            section.error(pair.key, f"`{pair.key}` is not a host name; write it without scheme, port and path")
        elif not STORE.fullmatch(code):
            section.error(pair.key, f"`{code}` is not a store code; write `CODE` or `website:CODE`")
        else:
            stores[name] = code
    return stores


def _env(section: Section) -> dict[str, Any]:
    values = {}
    for pair in section:
        if pair.key in MANAGED:
            section.error(pair.key, f"cannot be set here; {MANAGED[pair.key]}")
            continue
        value = as_written(pair.value)
        if f'"{CONSTANT_TAG} ' in json.dumps(value):
            section.error(pair.key, "must hold plain values only; write a PHP constant as its value")
        else:
            values[pair.key] = value
    return values


def _wrong_hold(hold: str) -> str | None:
    """What is wrong with it; one word that is near a known one is a slip and no command."""
    if hold in HOLDS:
        return None
    try:
        words = shlex.split(hold)
    except ValueError as problem:
        return f"cannot be read as a command: {problem}"
    if not words:
        return f"is empty; one of {', '.join(HOLDS)}, or a command"
    meant = TRUTHS.get(hold.strip().lower())
    if meant is not None:
        return f"`{hold}` is none of {', '.join(HOLDS)}; did you mean `{'always' if meant else 'never'}`?"
    hint = near(hold, HOLDS) if len(words) == 1 else ""
    return f"`{hold}` is none of {', '.join(HOLDS)}{hint}" if hint else None
