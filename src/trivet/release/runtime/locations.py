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
from trivet.release.project.patterns import Pattern, filled, pattern
from trivet.release.runtime.paths import Places, mount_of


@dataclass(frozen=True)
class Answers:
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
    answers: Answers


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
    answers: Answers
    rules: tuple[Rule, ...]


def areas(application: Application, places: Places) -> tuple[Area, ...]:
    """Return an application's areas, longest prefix first. Each mount below a location's root is a separate area.

    Raises:
        InputError: A root is outside the application.
    """
    unsorted = [area for key in application.locations for area in _of_location(application, places, key)]
    return tuple(sorted(unsorted, key=lambda area: (len(area.prefix), not area.itself), reverse=True))


def target(found: tuple[Area, ...], path: str) -> Area | None:
    """Return the area that serves a URL path."""
    for area in found:
        if path.startswith(f"{area.prefix}/") or (area.itself and path == area.prefix):
            return area
    return None


def _of_location(application: Application, places: Places, key: str) -> Iterator[Area]:
    config = application.locations[key]
    prefix = key.rstrip("/")
    itself = prefix == key
    answers = _answers(config, Answers(), {})
    rules = tuple(_rule(source, rule, answers) for source, rule in config.get("rules", {}).items())
    root = config.get("root")
    if root is None:
        yield Area(prefix, itself, None, None, places.home, places.home, answers, rules)
        return
    root = posixpath.normpath(str(root).strip("/") or ".")
    document_root = _joined(places.home, root)
    yield _area(application, places, root, prefix, itself, document_root, answers, rules)
    for mount in application.mounts:
        relative_path = posixpath.relpath(mount.path, root)
        url_path = f"{prefix}/{relative_path}"
        if relative_path.split("/")[0] not in (".", "..") and _owner(application, url_path) == key:
            yield _area(application, places, mount.path, url_path, True, document_root, answers, rules)


def _area(
    application: Application,
    places: Places,
    path: str,
    prefix: str,
    itself: bool,
    document_root: str,
    answers: Answers,
    rules: tuple[Rule, ...],
) -> Area:
    folder = places.on_host(application, path)
    built = _joined(places.release, f"{BUILT}/{path}") if mount_of(application, path) is not None else None
    return Area(prefix, itself, folder, built, _joined(places.home, path), document_root, answers, rules)


def _owner(application: Application, path: str) -> str:
    """Return the key of the location that serves a URL path."""
    enclosing = [key for key in application.locations if f"{path}/".startswith(f"{key.rstrip('/')}/")]
    return max(enclosing, key=len, default="")


def _joined(folder: str, path: str) -> str:
    return posixpath.normpath(posixpath.join(folder, path))


def _rule(written: str, given: Mapping[str, Any], base: Answers) -> Rule:
    passthru = given.get("passthru")
    converted = pattern(written, numbered=isinstance(passthru, str) and "$" in passthru)
    return Rule(converted, _answers(given, base, converted.variables))


def _answers(given: Mapping[str, Any], base: Answers, variables: Mapping[str, str]) -> Answers:
    """Apply the explicitly set keys on top of ``base``."""
    passthru = given.get("passthru", base.passthru)
    if isinstance(given.get("passthru"), str):
        passthru = filled(given["passthru"], variables)
    buffering = given.get("request_buffering") or {}
    return Answers(
        passthru=passthru,
        index=tuple(str(name) for name in given.get("index") or base.index),
        expires=_expires(given["expires"]) if "expires" in given else base.expires,
        scripts=bool(given.get("scripts", base.scripts)),
        allow=bool(given.get("allow", base.allow)),
        headers={name: str(value) for name, value in (given.get("headers") or base.headers).items()},
        buffered=buffering.get("enabled", base.buffered),
        largest_request=str(buffering.get("max_request_size", base.largest_request)),
    )


def _expires(written: Any) -> str:
    """Convert a duration for nginx's ``expires``, which does not accept milliseconds."""
    text = str(written)
    if text.endswith("ms"):
        return f"{int(text[:-2]) // 1000}s"
    return "off" if text == "-1" else text
