# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse an application's ``web.locations`` (Adobe's guide, web-property.md)."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping, Sequence
from typing import Any

from trivet.release.project import keys, patterns
from trivet.release.project.literals import SIZE, suggest_size
from trivet.release.project.reader import to_plain
from trivet.release.project.section import BOOLEAN_WORDS, Section

HIDDEN = re.compile(r"/\.(?!well-known(?:/|$))")


def normalize_path(path: str) -> str | None:
    """Normalize a path and strip its outer slashes; return None if it escapes its root through ``..``."""
    path = posixpath.normpath(path.strip("/") or ".")
    return None if path.split("/")[0] == ".." else path


def read_locations(section: Section) -> dict[str, dict[str, Any]]:
    """Return the explicitly set keys of each location, by URL prefix, and report problems."""
    locations = {}
    for prefix in section:
        if not prefix.startswith("/"):
            section.error(prefix, "a location must start with a slash")
            continue
        location = section.section(prefix, keys.LOCATION)
        if normalize_path(location.text("root")) is None:
            location.error("root", "must be a path inside the application")
        location.check_literal("root", str(to_plain(location.value("root")) or ""))
        section.check_single_line(prefix, prefix)
        if HIDDEN.search(prefix):
            section.warn_no_effect(
                [prefix], "because paths that start with a dot are never served, except `.well-known`"
            )
        settings = _read_settings(location, None)
        rules = _read_rules(location.section("rules"), settings)
        _check_files(location, settings, settings, list(rules.values()))
        locations[prefix] = {**settings, "rules": rules}
    return locations


def _read_rules(section: Section, location: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    rules = {}
    for pair in section.table:
        section.check_single_line(pair.key, pair.key)
        if (problem := patterns.find_syntax_error(pair.key)) is not None:
            section.undeployable(pair.key, problem)
        rule = section.section(pair.key, keys.LOCATION_SETTINGS)
        settings = rules[pair.key] = _read_settings(rule, pair.key)
        _check_files(rule, settings, location, ())
        emptied = [key for key in ("index", "headers") if location.get(key) and not settings.get(key)]
        rule.warn_no_effect(emptied, "when it is empty: the value of the location applies")
    return rules


def _check_files(
    section: Section, settings: Mapping[str, Any], location: Mapping[str, Any], rules: Sequence[Mapping[str, Any]]
) -> None:
    """Check the keys of a location or rule that apply only to files; ``rules`` inherit from it."""
    set_keys = {key for key, value in settings.items() if value and str(value) != "-1"}
    if location.get("root") is None:
        section.warn_no_effect(set_keys & {"index", "expires", "headers", "scripts"}, "in a location without `root`")
        return
    section.check_literal("index", *settings.get("index", ()))
    if not settings.get("allow", location.get("allow", True)) and not any(rule.get("allow") for rule in rules):
        section.warn_no_effect(
            set_keys & {"expires", "headers"}, "with `allow: false`: it applies only to static files"
        )
        return
    for name, value in settings.get("headers", {}).items():
        section.check_single_line("headers", name, value)


def _read_settings(section: Section, rule: str | None) -> dict[str, Any]:
    """Return the explicitly set keys of a location or rule. ``rule`` is the rule's pattern, None for a location."""
    settings: dict[str, Any] = {
        key: to_plain(section.value(key)) for key in section if key in keys.names(keys.LOCATION) and key != "rules"
    }
    for key in ("passthru", "expires"):
        if settings.get(key) is None:
            settings.pop(key, None)
    if "index" in settings:
        settings["index"] = list(section.texts("index"))
    if "passthru" in settings:
        settings["passthru"] = _read_passthru(section, settings["passthru"], rule)
    if section.has("headers"):
        settings["headers"] = _read_headers(section.section("headers"))
    if section.has("request_buffering"):
        settings["request_buffering"] = _read_request_buffering(section.section("request_buffering"))
    for key in ("scripts", "allow"):
        if key in settings:
            settings[key] = section.boolean(key, True)
    if "expires" in settings:
        section.check_duration("expires", str(settings["expires"]))
    return settings


def _read_passthru(section: Section, passthru: Any, rule: str | None) -> Any:
    if isinstance(passthru, str) and passthru.lower() in BOOLEAN_WORDS:
        passthru = section.boolean("passthru", False)
    if isinstance(passthru, str) and not passthru.startswith("/"):
        passthru = f"/{passthru}"
        section.warning("passthru", f"has no leading slash; it is read as `{passthru}`")
    elif not isinstance(passthru, str | bool):
        section.error("passthru", "must be true, false or a path")
    if isinstance(passthru, str):
        section.check_single_line("passthru", passthru)
        for name in patterns.undefined_groups(passthru, rule):
            section.error("passthru", f"`${name.removeprefix('$')}` is not a capture group of the rule's pattern")
    return passthru


def _read_headers(section: Section) -> dict[str, str]:
    headers = section.text_values()
    for name, value in headers.items():
        if "$" in name + value:
            section.error(name, "a header must not contain `$`, which nginx interprets as a variable")
    return headers


def _read_request_buffering(section: Section) -> dict[str, Any]:
    section.check_keys(keys.REQUEST_BUFFERING)
    buffering: dict[str, Any] = {}
    if section.has("enabled"):
        buffering["enabled"] = section.boolean("enabled", True)
    if size := section.text("max_request_size"):
        buffering["max_request_size"] = size
        if not SIZE.fullmatch(size):
            section.error("max_request_size", f"`{size}` is not a valid size{suggest_size(size)}")
    return buffering
