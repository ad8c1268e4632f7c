# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse an application's ``web.locations`` (Adobe's guide, web-property.md)."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping, Sequence
from typing import Any

from trivet.release.project import keys, patterns
from trivet.release.project.reader import plain
from trivet.release.project.section import TRUTHS, Section
from trivet.release.project.sizes import SIZE, size_instead

EXPIRES = re.compile(r"-1|[0-9]+(ms|[smhdwMy])?")
HIDDEN = re.compile(r"/\.(?!well-known(?:/|$))")


def inside(path: str) -> str | None:
    """Normalize a path and strip its outer slashes; return None if it escapes its root through ``..``."""
    path = posixpath.normpath(path.strip("/") or ".")
    return None if path.split("/")[0] == ".." else path


def read_locations(section: Section) -> dict[str, dict[str, Any]]:
    """Return the explicitly set keys of each location, by URL prefix, and report problems."""
    locations = {}
    for pair in section:
        if not pair.key.startswith("/"):
            section.error(pair.key, "a location must start with a slash")
            continue
        location = section.section(pair.key)
        location.only(keys.LOCATION)
        if inside(location.text("root")) is None:
            location.error("root", "must be a path inside the application")
        location.literal("root", str(plain(location.table).get("root") or ""))
        section.single_line(pair.key, pair.key)
        if HIDDEN.search(pair.key):
            section.no_effect([pair.key], "because paths that start with a dot are never served, except `.well-known`")
        settings = _answers(location, None)
        rules = _rules(location.section("rules"), settings)
        _check_files(location, settings, settings, list(rules.values()))
        locations[pair.key] = {**settings, "rules": rules}
    return locations


def _rules(section: Section, location: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    rules = {}
    for pair in section.table:
        section.single_line(pair.key, pair.key)
        if (problem := patterns.problem(pair.key)) is not None:
            section.undeployable(pair.key, problem)
        rule = section.section(pair.key)
        rule.only(keys.ANSWERS)
        settings = rules[pair.key] = _answers(rule, pair.key)
        _check_files(rule, settings, location, ())
        emptied = [key for key in ("index", "headers") if location.get(key) and not settings.get(key)]
        rule.no_effect(emptied, "when it is empty: the value of the location applies")
    return rules


def _check_files(
    section: Section, answers: Mapping[str, Any], location: Mapping[str, Any], rules: Sequence[Mapping[str, Any]]
) -> None:
    """Check the keys of a location or rule that apply only to files; ``rules`` inherit from it."""
    set_keys = {key for key, value in answers.items() if value and str(value) != "-1"}
    if location.get("root") is None:
        section.no_effect(set_keys & {"index", "expires", "headers", "scripts"}, "in a location without `root`")
        return
    section.literal("index", *answers.get("index", ()))
    if not answers.get("allow", location.get("allow", True)) and not any(rule.get("allow") for rule in rules):
        section.no_effect(set_keys & {"expires", "headers"}, "with `allow: false`: it applies only to static files")
        return
    for name, value in answers.get("headers", {}).items():
        section.single_line("headers", name, value)


def _answers(section: Section, rule: str | None) -> dict[str, Any]:
    """Return the explicitly set keys of a location or rule. ``rule`` is the rule's pattern, None for a location."""
    settings: dict[str, Any] = {
        pair.key: plain(pair.value) for pair in section if pair.key in keys.names(keys.LOCATION) and pair.key != "rules"
    }
    for key in ("passthru", "expires"):
        if settings.get(key) is None:
            settings.pop(key, None)
    if "index" in settings:
        settings["index"] = list(section.texts("index"))
    if "passthru" in settings:
        settings["passthru"] = _passthru(section, settings["passthru"], rule)
    if section.has("headers"):
        settings["headers"] = _headers(section.section("headers"))
    if section.has("request_buffering"):
        settings["request_buffering"] = _request_buffering(section.section("request_buffering"))
    for key in ("scripts", "allow"):
        if key in settings:
            settings[key] = section.truth(key, True)
    expires = settings.get("expires")
    if expires is not None and not EXPIRES.fullmatch(str(expires)):
        section.error(
            "expires", f"`{expires}` is not a valid duration; write -1, or a number with ms, s, m, h, d, w, M or y"
        )
    return settings


def _passthru(section: Section, passthru: Any, rule: str | None) -> Any:
    if isinstance(passthru, str) and passthru.lower() in TRUTHS:
        passthru = section.truth("passthru", False)
    if isinstance(passthru, str) and not passthru.startswith("/"):
        passthru = f"/{passthru}"
        section.warning("passthru", f"has no leading slash; it is read as `{passthru}`")
    elif not isinstance(passthru, str | bool):
        section.error("passthru", "must be true, false or a path")
    if isinstance(passthru, str):
        section.single_line("passthru", passthru)
        for name in patterns.unknown(passthru, rule):
            section.error("passthru", f"`${name.removeprefix('$')}` is not a capture group of the rule's pattern")
    return passthru


def _headers(section: Section) -> dict[str, str]:
    headers = {pair.key: section.text(pair.key) for pair in section}
    for name, value in headers.items():
        if "$" in name + value:
            section.error(name, "a header must not contain `$`, which nginx interprets as a variable")
    return headers


def _request_buffering(section: Section) -> dict[str, Any]:
    section.only(keys.REQUEST_BUFFERING)
    buffering: dict[str, Any] = {}
    if section.has("enabled"):
        buffering["enabled"] = section.truth("enabled", True)
    if size := section.text("max_request_size"):
        buffering["max_request_size"] = size
        if not SIZE.fullmatch(size):
            section.error("max_request_size", f"`{size}` is not a valid size{size_instead(size)}")
    return buffering
