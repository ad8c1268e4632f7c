# SPDX-License-Identifier: GPL-3.0-or-later
"""The PHP extensions that builders, nodes and branches can have, and their packages. Only these names reach apt."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import StrEnum

from trivet.node.specs.debian import BOOKWORM, TRIXIE, release_where

MAGENTO_EXTENSIONS = (*("bcmath", "curl", "gd", "intl", "mbstring", "mysql", "opcache", "redis", "soap", "xml", "zip"),)
"""Packages with the extensions that every release has."""
WITH_INTERPRETER = ("common", "readline")
"""Packages that the interpreter's own package depends on."""
COMPILED_IN = frozenset(
    {
        *("core", "date", "filter", "hash", "json", "libxml", "openssl", "pcntl", "pcre", "random", "reflection"),
        *("session", "sodium", "spl", "standard", "zlib"),
    }
)
COMPILED_IN_SINCE = {"opcache": (8, 5)}
_ONE_EXTENSION = (
    *("amqp", "apcu", "ast", "bcmath", "bz2", "curl", "dba", "ds", "enchant", "gd", "gearman", "gmagick", "gmp"),
    *("gnupg", "igbinary", "imagick", "imap", "inotify", "intl", "ldap", "mailparse", "maxminddb", "mbstring"),
    *("mcrypt", "memcache", "memcached", "mongodb", "msgpack", "oauth", "opcache", "pcov", "pspell", "raphf"),
    *("readline", "redis", "snmp", "soap", "solr", "ssh2", "stomp", "tideways", "tidy", "uploadprogress", "uuid"),
    *("xdebug", "xmlrpc", "yaml", "zip", "zmq", "zstd"),
)
PACKAGES: Mapping[str, tuple[str, ...]] = {
    **{name: (name,) for name in _ONE_EXTENSION},
    "common": (
        *("calendar", "ctype", "exif", "ffi", "fileinfo", "ftp", "gettext", "iconv", "pdo", "phar", "posix"),
        *("shmop", "sockets", "sysvmsg", "sysvsem", "sysvshm", "tokenizer"),
    ),
    "mysql": ("mysqli", "mysqlnd", "pdo_mysql"),
    "odbc": ("odbc", "pdo_odbc"),
    "pgsql": ("pdo_pgsql", "pgsql"),
    "sqlite3": ("pdo_sqlite", "sqlite3"),
    "xml": ("dom", "simplexml", "xml", "xmlreader", "xmlwriter", "xsl"),
}
"""The extensions in each package, by the package's name without ``phpX.Y-``."""
PACKAGE_OF = {extension: package for package, extensions in PACKAGES.items() for extension in extensions}
REQUIRES: Mapping[str, tuple[str, ...]] = {
    **dict.fromkeys(("pdo_odbc", "pdo_pgsql", "pdo_sqlite"), ("pdo",)),
    **dict.fromkeys(("xmlreader", "xsl"), ("dom",)),
    "mailparse": ("mbstring",),
    "memcached": ("igbinary", "msgpack"),
    "mysqli": ("mysqlnd",),
    "pdo_mysql": ("mysqlnd", "pdo"),
    "redis": ("igbinary",),
    "solr": ("curl", "xml"),
    "xmlrpc": ("xml",),
}
"""The extensions without which another one does not load."""
ALIASES = {"sqlite": "sqlite3", "zend_opcache": "opcache"}
NOT_IN_DEBIAN = {BOOKWORM.name: ("inotify", "zstd"), TRIXIE.name: ("imap", "tideways")}
"""The packages that a Debian release lacks."""
BY_KEY = {"blackfire": "php_fpm_blackfire_server_token", "newrelic": "php_fpm_newrelic_license"}
"""Extensions that an environment has when it sets a variable. A build is for any environment, and needs none."""
UNSERVED = {
    "ioncube": "a closed loader of its vendor",
    "sourceguardian": "a closed loader of its vendor",
}
"""Extensions that an application runs without, with the reason."""


class Availability(StrEnum):
    """How an application gets an extension."""

    BUILT_IN = "built-in"
    PACKAGED = "packaged"
    BY_KEY = "by-key"
    UNSERVED = "unserved"
    UNAVAILABLE = "unavailable"


def canonical(name: str) -> str:
    """The table's name for an extension as a project file or Composer spells it."""
    plain = name.lower().removeprefix("ext-").replace("-", "_").replace(" ", "_")
    return ALIASES.get(plain, plain)


def availability(name: str, version: str, *, from_source: bool) -> Availability:
    """How an application on a PHP version gets an extension.

    Args:
        from_source: Whether ``php_source`` supplies that version. Otherwise only Debian's packages count.
    """
    name = canonical(name)
    if name in BY_KEY:
        return Availability.BY_KEY
    if name in UNSERVED:
        return Availability.UNSERVED
    package = PACKAGE_OF.get(name, name)
    if is_compiled_in(name, version) or package in WITH_INTERPRETER:
        return Availability.BUILT_IN
    if package not in PACKAGES:
        return Availability.UNAVAILABLE
    release = release_where(lambda release: release.php == version)
    in_debian = release is not None and package not in NOT_IN_DEBIAN[release.name]
    return Availability.PACKAGED if from_source or in_debian else Availability.UNAVAILABLE


def is_compiled_in(name: str, version: str) -> bool:
    """Whether an extension is part of the binary, so that it has no package and cannot be disabled."""
    since = COMPILED_IN_SINCE.get(name)
    return name in COMPILED_IN or (since is not None and tuple(map(int, version.split(".")[:2])) >= since)


def loaded_extensions(version: str, wanted: Iterable[str], disabled: Iterable[str] = ()) -> tuple[str, ...]:
    """The extensions that a release loads: the base list and the wanted ones, without the disabled ones.

    An extension that another loaded one requires stays. Names that have no package in the table are left out.
    """
    names = (*WITH_INTERPRETER, *MAGENTO_EXTENSIONS, *map(canonical, wanted))
    selected = {extension for name in names for extension in PACKAGES.get(PACKAGE_OF.get(name, name), ())}
    selected -= {extension for name in disabled for extension in _named_by(name)}
    selected |= {required for extension in selected for required in REQUIRES.get(extension, ())}
    return tuple(sorted(extension for extension in selected if not is_compiled_in(extension, version)))


def not_disabled(version: str, wanted: Iterable[str], disabled: Iterable[str]) -> dict[str, str]:
    """The disabled extensions that are loaded all the same, each with the reason."""
    disabled = tuple(disabled)
    loaded = loaded_extensions(version, wanted, disabled)
    reasons = {}
    for name in disabled:
        dependents = [other for other in loaded if set(_named_by(name)) & set(REQUIRES.get(other, ()))]
        if is_compiled_in(canonical(name), version):
            reasons[name] = f"it is compiled into PHP {version}"
        elif dependents:
            reasons[name] = f"it is required by {', '.join(dependents)}"
    return reasons


def _named_by(name: str) -> tuple[str, ...]:
    """The extension of that name, or else those of the package of that name."""
    name = canonical(name)
    return (name,) if name in PACKAGE_OF else PACKAGES.get(name, ())


def packages_of(version: str, extensions: Iterable[str]) -> tuple[str, ...]:
    """The apt packages with the extensions that :func:`loaded_extensions` returned, without the interpreter's."""
    names = {PACKAGE_OF[extension] for extension in extensions if extension in PACKAGE_OF} - {*WITH_INTERPRETER}
    return tuple(f"php{version}-{name}" for name in sorted(names))
