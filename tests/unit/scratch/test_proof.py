# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup is read by the MariaDB that made it."""

from __future__ import annotations

import pytest

from trivet.changes.backup.prove import examiner, release_of


@pytest.mark.parametrize(
    ("version", "release", "php"),
    [
        ("10.11.14-MariaDB-0+deb12u2-log", "bookworm", "php8.2-cli"),
        ("11.8.9-MariaDB-0+deb13u1 from Debian-log", "trixie", "php8.4-cli"),
        ("10.6.18-MariaDB", "trixie", "php8.4-cli"),
    ],
)
def test_the_examiner_has_the_debian_of_the_server(version: str, release: str, php: str) -> None:
    image = examiner(release_of(version))
    assert image.release == release and {php, "mariadb-backup"} <= set(image.packages)
