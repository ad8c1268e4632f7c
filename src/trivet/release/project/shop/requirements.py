# SPDX-License-Identifier: GPL-3.0-or-later
"""The Debian release and package sources that an application needs."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any

from trivet.model.package_sources import PHP_SOURCE, PHP_VERSIONS
from trivet.node.specs import debian
from trivet.release.project.application import Application
from trivet.release.project.shop.packages import Packages

PHP_SOURCE_LINE = f"{PHP_SOURCE}: sury"


@dataclass(frozen=True)
class Requirements:
    """What an application requires of an environment.

    Attributes:
        product: Magento product and version; empty for any other application.
        debian: The Debian release that includes its PHP; None if only ``php_source`` supplies it.
        mariadb: The MariaDB series that its Magento version supports; empty if unknown.
        credentials: Hosts for which the build needs credentials in ``COMPOSER_AUTH``.
    """

    product: str
    php: str
    debian: str | None
    mariadb: tuple[str, ...]
    credentials: tuple[str, ...]

    @classmethod
    def of(cls, application: Application, packages: Packages) -> Requirements:
        """Derive the requirements of a PHP application."""
        release = debian.release_where(lambda item: item.php == application.version)
        return cls(
            product=packages.label.strip(),
            php=application.version,
            debian=release.name if release else None,
            mariadb=packages.supported.mariadb,
            credentials=packages.private_hosts,
        )

    @property
    def lines(self) -> list[str]:
        """The requirements as text."""
        if self.php not in PHP_VERSIONS:
            source = f"not available; Trivet runs PHP {PHP_VERSIONS[0]} to {PHP_VERSIONS[-1]}"
        elif self.debian is None:
            source = f"`{PHP_SOURCE_LINE}` in the inventory"
        else:
            source = f"Debian {debian.RELEASES[self.debian].version}, or `{PHP_SOURCE_LINE}` in the inventory"
        lines = [f"PHP {self.php}: {source}"]
        if self.mariadb:
            lines.append(f"MariaDB {' or '.join(self.mariadb)}, for {self.product}")
        if self.credentials:
            lines.append(f"Composer credentials for {', '.join(self.credentials)}")
        return lines

    def to_dict(self) -> dict[str, Any]:
        return {**asdict(self), "mariadb": list(self.mariadb), "credentials": list(self.credentials)}
