# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply the platform's defaults to ``web.locations``, and map URL prefixes to directories ("areas").

Rules (Platform.sh, create-apps/image-properties/web.md; Adobe's guide, web-property.md): the longest prefix wins and
matches whole path segments; ``root`` replaces the prefix; rules are matched against the whole path, and the first match
overrides the keys that it sets.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from trivet.node.specs.application import BUILT
from trivet.release.project.application import Application
from trivet.release.project.literals import in_seconds
from trivet.release.project.patterns import Pattern, convert_pattern, substitute_groups
from trivet.release.runtime.paths import ReleasePaths, find_mount


@dataclass(frozen=True)
class LocationSettings:
    """How a location or rule handles requests.

    Attributes:
        passthru: Fallback for missing or denied files: a path (may contain nginx variables), True for the application,
            or False for none.
        index: Index files; the first that exists is used.
        expires: In nginx syntax; ``off`` for none.
        scripts: Whether PHP files are executed.
        allow: Whether static files are served.
        headers: Response headers for static files.
        buffered: Whether requests are buffered; None for nginx's default.
        largest_request: Maximum request size in nginx syntax; empty to inherit it.
    """

    passthru: str | bool = False
    index: tuple[str, ...] = ()
    expires: str = "off"
    scripts: bool = True
    allow: bool = True
    headers: Mapping[str, str] = field(default_factory=dict)
    buffered: bool | None = None
    largest_request: str = ""


@dataclass(frozen=True)
class Rule:
    """The settings for paths that match a pattern."""

    pattern: Pattern
    answers: LocationSettings


@dataclass(frozen=True)
class Area:
    """A URL prefix whose files are in a single host directory.

    Attributes:
        prefix: URL prefix without a trailing slash.
        itself: Whether the bare prefix also matches.
        folder: Host directory; None if there are no static files.
        built: Fallback host directory with the files that the build saved for a mount, if any.
        path: ``folder`` as seen in the application's mount namespace.
        document_root: PHP's document root, which is the root of the area's location.
    """

    prefix: str
    itself: bool
    folder: str | None
    built: str | None
    path: str
    document_root: str
    answers: LocationSettings
    rules: tuple[Rule, ...]


def build_areas(application: Application, paths: ReleasePaths) -> tuple[Area, ...]:
    """Return an application's areas, longest prefix first. Each mount below a location's root is a separate area.

    Raises:
        InputError: A root is outside the application.
    """
    unsorted = [area for key in application.locations for area in _location_areas(application, paths, key)]
    return tuple(sorted(unsorted, key=lambda area: (len(area.prefix), not area.itself), reverse=True))


def find_area(candidates: tuple[Area, ...], path: str) -> Area | None:
    for area in candidates:
        if path.startswith(f"{area.prefix}/") or (area.itself and path == area.prefix):
            return area
    return None


def _location_areas(application: Application, paths: ReleasePaths, key: str) -> Iterator[Area]:
    config = application.locations[key]
    prefix = key.rstrip("/")
    itself = prefix == key
    answers = _merge_settings(config, LocationSettings(), {})
    rules = tuple(_rule(source, rule, answers) for source, rule in config.get("rules", {}).items())
    root = config.get("root")
    if root is None:
        yield Area(prefix, itself, None, None, paths.home, paths.home, answers, rules)
        return
    root = posixpath.normpath(str(root).strip("/") or ".")
    document_root = _joined(paths.home, root)

    def area(path: str, url_prefix: str, matches_itself: bool) -> Area:
        folder = paths.on_host(application, path)
        built = _joined(paths.release, f"{BUILT}/{path}") if find_mount(application, path) else None
        return Area(url_prefix, matches_itself, folder, built, _joined(paths.home, path), document_root, answers, rules)

    yield area(root, prefix, itself)
    for mount in application.mounts:
        relative_path = posixpath.relpath(mount.path, root)
        url_path = f"{prefix}/{relative_path}"
        if relative_path.split("/")[0] not in (".", "..") and _owning_location(application, url_path) == key:
            yield area(mount.path, url_path, True)


def _owning_location(application: Application, path: str) -> str:
    """Return the key of the location that serves a URL path."""
    enclosing = [key for key in application.locations if f"{path}/".startswith(f"{key.rstrip('/')}/")]
    return max(enclosing, key=len, default="")


def _joined(folder: str, path: str) -> str:
    return posixpath.normpath(posixpath.join(folder, path))


def _rule(source: str, config: Mapping[str, Any], base: LocationSettings) -> Rule:
    passthru = config.get("passthru")
    converted = convert_pattern(source, numbered=isinstance(passthru, str) and "$" in passthru)
    return Rule(converted, _merge_settings(config, base, converted.variables))


def _merge_settings(
    config: Mapping[str, Any], base: LocationSettings, variables: Mapping[str, str]
) -> LocationSettings:
    """Apply the explicitly set keys on top of ``base``."""
    passthru = config.get("passthru", base.passthru)
    if isinstance(config.get("passthru"), str):
        passthru = substitute_groups(config["passthru"], variables)
    expires = in_seconds(str(config.get("expires", base.expires)))
    buffering = config.get("request_buffering") or {}
    return LocationSettings(
        passthru=passthru,
        index=tuple(str(name) for name in config.get("index") or base.index),
        expires="off" if expires == "-1" else expires,
        scripts=bool(config.get("scripts", base.scripts)),
        allow=bool(config.get("allow", base.allow)),
        headers={name: str(value) for name, value in (config.get("headers") or base.headers).items()},
        buffered=buffering.get("enabled", base.buffered),
        largest_request=str(buffering.get("max_request_size", base.largest_request)),
    )
