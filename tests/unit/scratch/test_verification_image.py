# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup is verified with the MariaDB that wrote it and the PHP of its release."""

from __future__ import annotations

from typing import Any

import pytest

from tests.unit.model.test_environment import environment, listing
from trivet.changes.backup.verify import verification_image
from trivet.errors import InputError
from trivet.node.services.backup.catalogue import Backup, Database, Files, parse_manifest

OLD, NEW = "10.11.14-MariaDB-0+deb12u2-log", "11.8.9-MariaDB-0+deb13u1 from Debian-log"
PHP = {"php_source": "sury"}
DATABASE = {
    "database_series": "10.11",
    "database_source": {
        "address": "https://apt.example/mariadb",
        "key_file": "/usr/share/keyrings/debian-archive-keyring.gpg",
        "fingerprint": "4D64FEC119C2029067D6E791F8D2585B8783D481",
    },
}


def backup(version: str, php: str = "", extensions: tuple[str, ...] = ()) -> Backup:
    database, files = Database("a", 1, 1, version), Files("b", 1, 1, 1, "/mnt")
    manifest = Backup("id", "shop", "n1", 0.0, 1.0, database, files, instance="r-1", php=php, extensions=extensions)
    return parse_manifest(manifest.to_dict())


@pytest.mark.parametrize(
    ("variables", "version", "php", "expected"),
    [
        ({}, OLD, "", ("bookworm", "8.2", [])),
        ({}, NEW, "", ("trixie", "8.4", [])),
        ({}, "10.6.18-MariaDB", "", ("trixie", "8.4", [])),
        ({}, NEW, "8.4", ("trixie", "8.4", [])),
        (PHP, NEW, "8.3", ("trixie", "8.3", ["php_source"])),
        (PHP, OLD, "8.3", ("bookworm", "8.3", ["php_source"])),
        (DATABASE, OLD, "8.4", ("trixie", "8.4", ["database_source"])),
        (DATABASE, OLD, "8.2", ("bookworm", "8.2", [])),
        (DATABASE, OLD, "", ("bookworm", "8.2", [])),
        (DATABASE, NEW, "8.4", ("trixie", "8.4", [])),
        (DATABASE | PHP, OLD, "8.2", ("trixie", "8.2", ["database_source", "php_source"])),
    ],
)
def test_the_image_fits_the_backup(variables: dict[str, Any], version: str, php: str, expected: Any) -> None:
    release, installed, sources = expected
    image = verification_image(environment(listing(**variables)), backup(version, php))
    assert image.release == release and [source.setting for source in image.package_sources] == sources
    assert {f"php{installed}-cli", f"php{installed}-intl", "mariadb-backup"} <= set(image.packages)


def test_the_image_has_the_extensions_of_the_release() -> None:
    assert "php8.4-gmp" in verification_image(environment(listing()), backup(NEW, "8.4", ("gmp",))).packages


def test_reports_an_unavailable_php_version_with_the_setting() -> None:
    with pytest.raises(InputError, match=r"needs PHP 8\.3") as raised:
        verification_image(environment(listing()), backup(NEW, "8.3"))
    assert "php_source: sury" in str(raised.value.next_command)
