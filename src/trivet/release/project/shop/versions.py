# SPDX-License-Identifier: GPL-3.0-or-later
"""The PHP, MariaDB and OpenSearch versions that each Magento version supports.

Sources: Adobe's "System requirements" (August 2026) and the test matrix of Mage-OS.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace

MAGENTO, MAGE_OS = "Magento", "Mage-OS"
ALLOW_UNLISTED = "magento_allow_unlisted_database"
"""The inventory setting that makes a build add the environment's MariaDB to Magento's list."""
LATEST_PATCH = 999
OLD_COMPOSER, COMPOSER = "~2.2.0", "^2.5"
VERSION = re.compile(r"(\d{1,4})\.(\d{1,4})(?:\.(\d{1,4}))?(?:-p(\d{1,4}))?")
EXACT = re.compile(r"v?\d+\.\d+\.\d+(-\w+)?")


@dataclass(frozen=True)
class Supported:
    """The service versions that a Magento version supports, oldest first. Empty for an unknown version.

    Attributes:
        opensearch: Major versions.
        composer: A constraint.
    """

    php: tuple[str, ...] = ()
    mariadb: tuple[str, ...] = ()
    opensearch: tuple[str, ...] = ()
    composer: str = COMPOSER


@dataclass(frozen=True)
class _Line:
    """A release line. Each service version maps to the first patch level that supports it."""

    php: tuple[str, ...]
    mariadb: Mapping[str, int]
    opensearch: Mapping[str, int]
    composer: str = COMPOSER


LINES: Mapping[tuple[int, ...], _Line] = {
    (2, 4, 4): _Line(("8.1",), {"10.4": 0, "10.5": 11, "10.6": 12}, {"1": 0, "2": 13}, OLD_COMPOSER),
    (2, 4, 5): _Line(("8.1",), {"10.4": 0, "10.5": 8, "10.6": 11, "10.11": 16}, {"1": 0, "2": 12}, OLD_COMPOSER),
    (2, 4, 6): _Line(("8.1", "8.2"), {"10.6": 0, "10.11": 11}, {"2": 0, "3": 15}, OLD_COMPOSER),
    (2, 4, 7): _Line(("8.2", "8.3"), {"10.6": 0, "10.11": 6, "11.8": 10}, {"2": 0, "3": 10}),
    (2, 4, 8): _Line(("8.3", "8.4"), {"11.4": 0, "11.8": 5}, {"2": 0, "3": 2}),
    (2, 4, 9): _Line(("8.5",), {"11.8": 0, "12.3": 0}, {"3": 0}),
}
MAGE_OS_BASES: Mapping[tuple[int, ...], tuple[str, tuple[str, ...]]] = {
    (3, 0, 0): ("2.4.9", ("8.4",)),
    (1, 1, 0): ("2.4.8", ("8.4",)),
    (1, 0, 2): ("2.4.7", ("8.3",)),
    (1, 0, 0): ("2.4.6-p3", ("8.1", "8.2")),
}
"""By first Mage-OS version, newest first: the Magento version that it is based on, and its PHP versions."""


def supported(product: str, version: str) -> Supported:
    """Look up a version. A constraint such as ``>=2.4.8 <2.4.9`` counts as the latest patch of its first version."""
    line, patch = _parsed(version)
    if product == MAGE_OS:
        base, php = next((item for first, item in MAGE_OS_BASES.items() if line >= first), ("", ()))
        return replace(supported(MAGENTO, base), php=php)
    if line not in LINES:
        return Supported()
    row = LINES[line]
    return Supported(
        php=row.php,
        mariadb=tuple(name for name, first in row.mariadb.items() if patch >= first),
        opensearch=tuple(name for name, first in row.opensearch.items() if patch >= first),
        composer=row.composer,
    )


def is_too_old(product: str, version: str) -> bool:
    """Return whether a Magento version predates support for PHP 8.1."""
    return product == MAGENTO and (2,) < _parsed(version)[0] < min(LINES)


def _parsed(version: str) -> tuple[tuple[int, ...], int]:
    match = VERSION.search(version)
    if match is None or match[3] is None:
        return (), 0
    return tuple(map(int, match.group(1, 2, 3))), int(match[4] or 0) if EXACT.fullmatch(version) else LATEST_PATCH
