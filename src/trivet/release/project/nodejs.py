# SPDX-License-Identifier: GPL-3.0-or-later
"""Select the Node.js version of a build: Debian's package, or an official archive with a pinned checksum.

A requirement is an npm range (node-semver, ``range.bnf``) or a line of ``.nvmrc``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

from trivet.node.specs import debian
from trivet.release.project.application import Application

Version = tuple[int, ...]
Interval = tuple[Version, Version]
"""A half-open version range: (inclusive lower bound, exclusive upper bound)."""


@dataclass(frozen=True)
class Archive:
    """An official build of Node.js for Linux.

    Attributes:
        codename: Name of the LTS line, as in ``lts/iron``.
        sha256: Checksum of the ``.tar.gz`` file by architecture.
    """

    version: str
    codename: str
    sha256: Mapping[str, str]


ARCHIVES = (
    Archive(
        "18.20.8",
        "hydrogen",
        {
            "x64": "27a9f3f14d5e99ad05a07ed3524ba3ee92f8ff8b6db5ff80b00f9feb5ec8097a",
            "arm64": "2e3dfc51154e6fea9fc86a90c4ea8f3ecb8b60acaf7367c4b76691da192571c1",
        },
    ),
    Archive(
        "20.20.2",
        "iron",
        {
            "x64": "19e56f0825510207dd904f087fe52faa0a4eb6b2aab5f0ea7a33830d04888b8b",
            "arm64": "47ef73d543ecf6eb19435f6c03a0ac4809b3bf0dd6b26c7c571efc2a6572a74d",
        },
    ),
    Archive(
        "22.23.3",
        "jod",
        {
            "x64": "1084aa36196bba4c3a5e69a1ee388a6e4ff729dad09445fbcd434b28fe3c24af",
            "arm64": "5ced2d48d1d7198739b7f86804de0171aefb6823b684b12341d3321afc3cb0b2",
        },
    ),
    Archive(
        "24.21.0",
        "krypton",
        {
            "x64": "6e1db87ef58b8819e5d5402eff1536491b18edd8eb7bee5ef7897876e88dc5ff",
            "arm64": "724282c3b43aec998aa9527380465b45d229e021b58035f5f4f63095eabfe5d5",
        },
    ),
    Archive(
        "26.11.0",
        "lithium",
        {
            "x64": "2dcdf1a51a055e3ac1027ce5a01c2409ec7fa016b99e25e58a939568a9e0b6ad",
            "arm64": "990bbeaf592bfae995def6c5b43b89bb5ddd222305c91251e3b9d9bfc7c120bc",
        },
    ),
)
"""One archive per LTS line, oldest first. The checksums are from each release's ``SHASUMS256.txt``."""
DEBIAN_VERSIONS = {"18": "18.20.4", "20": "20.19.2"}
"""The minimum full version of Debian's package, by major version."""

_LOWEST, _HIGHEST = (0, 0, 0), (10**9, 0, 0)
_NEWEST = ("node", "stable", "latest", "current", "lts", "lts/*")
_PART = r"(\d{1,8}|[x*])"
_COMPARATOR = re.compile(rf"(<=|>=|<|>|=|\^|~>?|)v?{_PART}(?:\.{_PART}(?:\.{_PART}(?:[-+][\w.+-]+)?)?)?", re.ASCII)
_USES_NODEJS = re.compile(r"^[^#\n]*\b(npm|npx|node|yarn|corepack)\b", re.MULTILINE)


@dataclass(frozen=True)
class Selection:
    """The Node.js version selected for a build.

    Attributes:
        archive: None for Debian's package.
        warning: Why ``version`` does not satisfy the requirement; empty if it does.
        supported: False if the requirement is invalid or allows no available major version, in which case Debian's
            package is selected.
    """

    version: str
    archive: Archive | None = None
    warning: str = ""
    supported: bool = True


def uses_nodejs(application: Application) -> bool:
    declared = application.runtime == "nodejs" or application.nodejs or application.dependencies.get("nodejs")
    return bool(declared or _USES_NODEJS.search(application.hooks.get("build", "")))


def select(requirement: str, release: debian.Release) -> Selection:
    """Select Debian's Node.js if it satisfies the requirement, otherwise the oldest archive that does.

    Falls back, with a warning, to the first candidate with an allowed major version. An empty requirement allows any.
    """
    packaged = DEBIAN_VERSIONS[release.nodejs]
    candidates: list[tuple[str, Archive | None]] = [(packaged, None), *((item.version, item) for item in ARCHIVES)]
    intervals = _parse_range(_expand_alias(requirement.strip().lower()))
    for version, archive in candidates:
        if any(low <= _parse_version(version) < high for low, high in intervals or ()):
            return Selection(version, archive)
    for version, archive in candidates:
        major = _parse_version(version)[0]
        if any(max(low, (major, 0, 0)) < min(high, (major + 1, 0, 0)) for low, high in intervals or ()):
            warning = f"Node.js `{requirement}` is not available, so the build uses {version}; write `{major}`"
            return Selection(version, archive, warning)
    reason = "is not an npm range or a known alias" if intervals is None else "is not available"
    majors = ", ".join(_majors())
    return Selection(packaged, None, f"Node.js `{requirement}` {reason}; write one of {majors}", supported=False)


def _majors() -> list[str]:
    return [item.version.partition(".")[0] for item in ARCHIVES]


def _expand_alias(requirement: str) -> str:
    """Expand an nvm alias to a version range; return other text unchanged."""
    majors = _majors()
    aliases = {
        "system": "*",
        **dict.fromkeys(_NEWEST, majors[-1]),
        **{f"lts/{item.codename}": major for item, major in zip(ARCHIVES, majors, strict=True)},
        **{f"lts/-{back}": major for back, major in enumerate(reversed(majors))},
    }
    return aliases.get(requirement, requirement)


def _parse_range(text: str) -> list[Interval] | None:
    """Parse a range into one interval per ``||`` alternative; return None if it is invalid."""
    intervals = []
    for alternative in text.split("||"):
        words = re.sub(r"(?<=[<>=^~]) ", "", " ".join(alternative.split())).split()
        if len(words) == 3 and words[1] == "-":
            words = [f">={words[0]}", f"<={words[2]}"]
        low: Version = _LOWEST
        high: Version = _HIGHEST
        for word in words:
            if (match := _COMPARATOR.fullmatch(word)) is None:
                return None
            start, end = _interval(match)
            low, high = max(low, start), min(high, end)
        intervals.append((low, high))
    return intervals


def _interval(comparator: re.Match[str]) -> Interval:
    operator, *parts = comparator.groups()
    numbers: list[int] = []
    for part in parts:
        if part is None or not part.isdecimal():
            break
        numbers.append(int(part))
    first, after = (*numbers, 0, 0, 0)[:3], _next_version(numbers)
    return {
        "<": (_LOWEST, first),
        "<=": (_LOWEST, after),
        ">": (after, _HIGHEST),
        ">=": (first, _HIGHEST),
        "^": (first, _next_version(numbers[:1])),
        **dict.fromkeys(("~", "~>"), (first, _next_version(numbers[:2]))),
    }.get(operator, (first, after))


def _next_version(prefix: list[int]) -> Version:
    """Return the lowest version above all versions that start with ``prefix``."""
    return (*prefix[:-1], prefix[-1] + 1, 0, 0)[:3] if prefix else _HIGHEST


def _parse_version(version: str) -> Version:
    return tuple(map(int, version.split(".")))
