# SPDX-License-Identifier: GPL-3.0-or-later
"""The PHP extensions for builders, nodes and branches, and their packages. Only these names are passed to apt."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import StrEnum

from trivet.node.specs.debian import BOOKWORM, TRIXIE, release_where

MAGENTO_EXTENSIONS = ("bcmath", "curl", "gd", "intl", "mbstring", "mysql", "opcache", "redis", "soap", "xml", "zip")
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
"""The extensions that each extension needs in order to load."""
ALIASES = {"sqlite": "sqlite3", "zend_opcache": "opcache"}
NOT_IN_DEBIAN = {BOOKWORM.name: ("inotify", "zstd"), TRIXIE.name: ("imap", "tideways")}
"""The packages that a Debian release lacks."""
BY_KEY = {"blackfire": "php_fpm_blackfire_server_token", "newrelic": "php_fpm_newrelic_license"}
"""Extensions that are enabled by setting an inventory variable. Builds are environment-independent and need none."""
UNSUPPORTED = {
    "ioncube": "a proprietary loader",
    "sourceguardian": "a proprietary loader",
}
"""Unsupported extensions, with the reason. The application is deployed without them."""


class Availability(StrEnum):
    """How an application gets an extension."""

    BUILT_IN = "built-in"
    PACKAGED = "packaged"
    BY_KEY = "by-key"
    UNSERVED = "unserved"
    UNAVAILABLE = "unavailable"


def normalize_extension(name: str) -> str:
    """Normalize an extension name from a project file or Composer."""
    plain = name.lower().removeprefix("ext-").replace("-", "_").replace(" ", "_")
    return ALIASES.get(plain, plain)


def availability(name: str, version: str, *, from_source: bool) -> Availability:
    """Return how an extension is provided for a PHP version.

    Args:
        from_source: Whether ``php_source`` supplies that version. Otherwise only Debian's packages count.
    """
    name = normalize_extension(name)
    if name in BY_KEY:
        return Availability.BY_KEY
    if name in UNSUPPORTED:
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
    """Return whether an extension is part of the binary, so that it has no package and cannot be disabled."""
    since = COMPILED_IN_SINCE.get(name)
    return name in COMPILED_IN or (since is not None and tuple(map(int, version.split(".")[:2])) >= since)


def loaded_extensions(version: str, wanted: Iterable[str], disabled: Iterable[str] = ()) -> tuple[str, ...]:
    """Return the extensions that a release loads: the base list plus ``wanted``, minus ``disabled``.

    An extension that another loaded one requires is kept. Names without a known package are skipped.
    """
    names = (*WITH_INTERPRETER, *MAGENTO_EXTENSIONS, *map(normalize_extension, wanted))
    selected = {extension for name in names for extension in PACKAGES.get(PACKAGE_OF.get(name, name), ())}
    selected -= {extension for name in disabled for extension in _resolve_extensions(name)}
    selected |= {required for extension in selected for required in REQUIRES.get(extension, ())}
    return tuple(sorted(extension for extension in selected if not is_compiled_in(extension, version)))


def not_disabled(version: str, wanted: Iterable[str], disabled: Iterable[str]) -> dict[str, str]:
    """Return the disabled extensions that are loaded anyway, with the reason for each."""
    disabled = tuple(disabled)
    loaded = loaded_extensions(version, wanted, disabled)
    reasons = {}
    for name in disabled:
        dependents = [other for other in loaded if set(_resolve_extensions(name)) & set(REQUIRES.get(other, ()))]
        if is_compiled_in(normalize_extension(name), version):
            reasons[name] = f"it is compiled into PHP {version}"
        elif dependents:
            reasons[name] = f"it is required by {', '.join(dependents)}"
    return reasons


def _resolve_extensions(name: str) -> tuple[str, ...]:
    """Return the extension with this name, or else the extensions of the package with this name."""
    name = normalize_extension(name)
    return (name,) if name in PACKAGE_OF else PACKAGES.get(name, ())


def packages_of(version: str, extensions: Iterable[str]) -> tuple[str, ...]:
    """Return the apt packages for the result of :func:`loaded_extensions`, except the interpreter's own."""
    names = {PACKAGE_OF[extension] for extension in extensions if extension in PACKAGE_OF} - {*WITH_INTERPRETER}
    return tuple(f"php{version}-{name}" for name in sorted(names))
