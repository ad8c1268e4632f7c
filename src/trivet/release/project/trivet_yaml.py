# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the optional ``.trivet.yaml``: Trivet-specific application settings, which the platform ignores."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from trivet.errors import InputError
from trivet.model.advisories import find_advisory
from trivet.node.specs.magento import STATIC_AUTO, STATIC_ON_DEPLOY
from trivet.release.project.findings import Report, did_you_mean, unknown
from trivet.release.project.keys import TRIVET_APPLICATION, TRIVET_YAML
from trivet.release.project.reader import Table
from trivet.release.project.section import BOOLEAN_WORDS, Section, as_written
from trivet.release.project.yaml_loader import CONSTANT_TAG
from trivet.user_input import host, is_host

FILE = ".trivet.yaml"
HOLD_MODES = ("auto", "always", "never")
STATIC_MODES = (STATIC_AUTO, STATIC_ON_DEPLOY)
STORE = re.compile(r"((store|website):)?[A-Za-z][A-Za-z0-9_]{0,31}")
MANAGED = {"crypt": "run `trivet magento key ENV FILE`", "install": "Trivet keeps the installation date"}
"""Keys of ``env.php`` that a repository must not set, each with advice."""


@dataclass(frozen=True)
class TrivetSettings:
    """The settings of one application in ``.trivet.yaml``.

    Attributes:
        health_page: path that must return 200 for a node to receive requests.
        warm_up: pages to request before a release gets traffic.
        hold: whether to hold requests while switching releases: ``auto`` (Magento decides; ``always`` for other
            applications), ``always``, ``never``, or a command that exits 0 for no and 2 for yes.
        nodejs: Node.js version of the build; empty to use the version that the repository declares.
        static: when the built-in recipe generates static content.
        stores: ``CODE``, ``store:CODE`` or ``website:CODE`` by host name, written as in the routes.
        env: values that the built-in recipe merges into ``env.php``.
        public: prefixes of URL paths that are exempt from the rules for a Magento's private files.
        hotfixes: ids of the security advisories whose hotfix is applied.
    """

    health_page: str = "/health_check.php"
    warm_up: tuple[str, ...] = ("/",)
    hold: str = "auto"
    nodejs: str = ""
    static: str = STATIC_AUTO
    stores: Mapping[str, str] = field(default_factory=dict)
    env: Mapping[str, Any] = field(default_factory=dict)
    public: tuple[str, ...] = ()
    hotfixes: tuple[str, ...] = ()

    @property
    def hold_command(self) -> str | None:
        """The ``hold`` command; None if ``hold`` is ``auto``, ``always`` or ``never``."""
        return None if self.hold in HOLD_MODES else self.hold

    def to_dict(self) -> dict[str, Any]:
        return {name: list(value) if isinstance(value, tuple) else value for name, value in asdict(self).items()}


def read_trivet_yaml(table: Table | None, applications: Sequence[str], report: Report) -> dict[str, TrivetSettings]:
    """Return the settings of each application, with defaults applied, and add problems to ``report``."""
    settings = {name: TrivetSettings() for name in applications}
    if table is None:
        return settings
    top = Section(table, FILE, report)
    top.check_keys(TRIVET_YAML)
    section = top.section("applications")
    for key in section:
        if key not in settings:
            section.error(key, unknown("application", key, applications))
            continue
        settings[key] = _read_settings(section.section(key))
    return settings


def _read_settings(section: Section) -> TrivetSettings:
    section.check_keys(TRIVET_APPLICATION)
    settings = TrivetSettings(
        health_page=section.text("health_page", TrivetSettings.health_page),
        warm_up=section.texts("warm_up", TrivetSettings.warm_up),
        hold=section.command("hold", TrivetSettings.hold),
        nodejs=section.text("nodejs"),
        static=section.text("static", TrivetSettings.static),
        stores=_read_stores(section.section("stores")),
        env=_read_env(section.section("env")),
        public=section.texts("public"),
        hotfixes=_read_hotfixes(section),
    )
    for prefix in settings.public:
        if not re.fullmatch(r"/[^\x00-\x1f\x7f*?]+", prefix):
            section.error("public", f"`{prefix}` must be the start of a path, such as `/media/import/feeds/`")
    if settings.static not in STATIC_MODES:
        hint = did_you_mean(settings.static, STATIC_MODES)
        section.error("static", f"`{settings.static}` must be {' or '.join(STATIC_MODES)}{hint}")
    if not settings.health_page.startswith("/"):
        section.error("health_page", f"`{settings.health_page}` must be a path that starts with a slash")
    for page in settings.warm_up:
        if not page.startswith("/"):
            section.error("warm_up", f"`{page}` must be a path that starts with a slash")
    if (problem := _hold_error(settings.hold)) is not None:
        section.error("hold", problem)
    return settings


def _read_hotfixes(section: Section) -> tuple[str, ...]:
    """Report every mistake as a warning: the list only silences warnings, so it must not stop a deploy."""
    warnings = section.report.warnings
    lenient = Section(section.table, FILE, Report(errors=warnings, warnings=warnings), section.path)
    ids = []
    for name in lenient.texts("hotfixes"):
        try:
            ids.append(find_advisory(name).id)
        except InputError as error:
            section.warning("hotfixes", error.message)
    return tuple(ids)


def _read_stores(section: Section) -> dict[str, str]:
    stores = {}
    for key in section:
        name, code = host(key), section.text(key)
        if not is_host(name.replace("{default}", "example.com")):
            section.error(key, f"`{key}` is not a host name; write it without scheme, port and path")
        elif not STORE.fullmatch(code):
            section.error(key, f"`{code}` is not a store code; write `CODE` or `website:CODE`")
        else:
            stores[name] = code
    return stores


def _read_env(section: Section) -> dict[str, Any]:
    values = {}
    for key in section:
        if key in MANAGED:
            section.error(key, f"cannot be set here; {MANAGED[key]}")
            continue
        value = as_written(section.value(key))
        if f'"{CONSTANT_TAG} ' in json.dumps(value):
            section.error(key, "must hold plain values only; write a PHP constant as its value")
        else:
            values[key] = value
    return values


def _hold_error(hold: str) -> str | None:
    """Return an error message for an invalid ``hold``, or None. A word close to a keyword counts as a typo."""
    if hold in HOLD_MODES:
        return None
    try:
        words = shlex.split(hold)
    except ValueError as error:
        return f"is not a valid command: {error}"
    if not words:
        return f"is empty; use one of {', '.join(HOLD_MODES)}, or a command"
    boolean = BOOLEAN_WORDS.get(hold.strip().lower())
    if boolean is not None:
        return f"`{hold}` is not one of {', '.join(HOLD_MODES)}; did you mean `{'always' if boolean else 'never'}`?"
    hint = did_you_mean(hold, HOLD_MODES) if len(words) == 1 else ""
    return f"`{hold}` is not one of {', '.join(HOLD_MODES)}{hint}" if hint else None
