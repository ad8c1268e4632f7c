# SPDX-License-Identifier: GPL-3.0-or-later
"""The container image for verifying a backup, with the backup's MariaDB series and its release's PHP."""

from __future__ import annotations

from dataclasses import replace

from trivet.containers.image import Recipe
from trivet.errors import InputError
from trivet.machines.scratch import scratch_image
from trivet.model import Environment
from trivet.model.package_sources import PHP_SOURCE, PRESETS, PackageSource, php_versions
from trivet.node.services.backup.catalogue import Backup
from trivet.node.specs import debian
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.php import loaded_extensions, packages_of


def verification_image(environment: Environment, backup: Backup) -> Recipe:
    """Choose the Debian release, package sources and packages, preferring the nodes' own release.

    Raises:
        InputError: Neither Debian nor ``php_source`` provides the backup's PHP together with its MariaDB.
    """
    series = ".".join(backup.database.version.split(".")[:2])
    node_release = debian.RELEASES[environment.terms[DEBIAN_RELEASE]]
    database_source, php_source = environment.database_source, environment.php_source
    candidates: list[tuple[debian.Release, PackageSource | None]] = []
    if database_source and database_source.series == series:
        candidates.append((node_release, database_source))
    candidates += [(release, None) for release in debian.RELEASES.values() if release.mariadb == series]
    for release, source in candidates or [(debian.DEFAULT, None)]:
        if source and backup.instance and not backup.php and len(candidates) > 1:
            # A backup without a PHP version is from an older Trivet, which used Debian's own MariaDB and PHP.
            continue
        php = backup.php or release.php
        if php not in php_versions(release, php_source):
            continue
        image = scratch_image(release.name, source)
        extensions = packages_of(php, backup.extensions or loaded_extensions(php, ()))
        packages = tuple(sorted({*image.packages, "redis-server", "zstd", f"php{php}-cli", *extensions}))
        image = replace(image, name=f"proof-{release.name}", packages=packages)
        if backup.php and php_source and php in php_source.versions:
            # An extension's package may install a second PHP.
            commands = (*image.commands, f"chroot $1 update-alternatives --set php /usr/bin/php{php}")
            image = replace(image, commands=commands, package_sources=(*image.package_sources, php_source))
        return image
    raise InputError(
        f"backup {backup.id} cannot be verified: its release needs PHP {backup.php}, and neither {PHP_SOURCE} nor a "
        f"Debian release with MariaDB {series} has it",
        f"add this line to {environment.inventory}: {PHP_SOURCE}: {PRESETS[PHP_SOURCE].name}",
    )
