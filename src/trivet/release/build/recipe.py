# SPDX-License-Identifier: GPL-3.0-or-later
"""What a builder has in it: the packages of the runtime, of its extensions and of the build's tools."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass

from trivet.containers.image import Recipe
from trivet.errors import BuildError
from trivet.node.contracts import debian
from trivet.release.build.settings import BuildSettings, PackageSource
from trivet.release.project.application import Application

USER = "app"
USER_ID = 1000
HOME = f"/home/{USER}"
TOOLS = (
    *("bzip2", "ca-certificates", "curl", "git", "iproute2", "netbase", "openssh-client", "patch", "procps", "rsync"),
    *("tini", "unzip", "xz-utils"),
)
MAGENTO_EXTENSIONS = (*("bcmath", "curl", "gd", "intl", "mbstring", "mysql", "opcache", "redis", "soap", "xml", "zip"),)
"""Packages with the extensions that Magento asks for; php-cli itself brings sodium and what every PHP has."""
COMPILED_IN = frozenset(
    {
        *("calendar", "core", "ctype", "date", "exif", "ffi", "fileinfo", "filter", "ftp", "gettext", "hash"),
        *("iconv", "json", "libxml", "openssl", "pcntl", "pcre", "phar", "posix", "random", "readline", "reflection"),
        *("session", "shmop", "simplexml", "sockets", "sodium", "spl", "standard", "sysvmsg", "sysvsem", "sysvshm"),
        *("tokenizer", "zlib"),
    }
)
IN_PACKAGES = {
    **dict.fromkeys(("dom", "xmlreader", "xmlwriter", "xsl"), "xml"),
    **dict.fromkeys(("mysqli", "mysqlnd", "pdo_mysql"), "mysql"),
    **dict.fromkeys(("pdo_pgsql",), "pgsql"),
    **dict.fromkeys(("pdo_sqlite", "sqlite"), "sqlite3"),
    "pdo": "common",
}
PACKAGED = frozenset(
    {
        *("amqp", "apcu", "ast", "bcmath", "bz2", "curl", "dba", "ds", "enchant", "gd", "gearman", "gmagick", "gmp"),
        *("gnupg", "igbinary", "imagick", "imap", "intl", "ldap", "mailparse", "maxminddb", "mbstring", "mcrypt"),
        *("memcache", "memcached", "mongodb", "msgpack", "mysql", "oauth", "odbc", "opcache", "pcov", "pgsql"),
        *("pspell", "raphf", "redis", "snmp", "soap", "sqlite3", "ssh2", "tideways", "tidy", "uploadprogress"),
        *("uuid", "xdebug", "xml", "xmlrpc", "yaml", "zip"),
    }
)
BY_KEY = {"blackfire": "php_fpm_blackfire_server_token", "newrelic": "php_fpm_newrelic_license"}
"""Extensions that an environment has when it sets a variable. A build is for any environment, and needs none."""
UNSERVED = {
    "ioncube": "a closed loader of its vendor",
    "sourceguardian": "a closed loader of its vendor",
}
USES_COMPOSER = re.compile(r"^[^#\n]*\bcomposer\b.*\b(install|update|require|create-project)\b", re.MULTILINE)
USES_NODE = re.compile(r"^[^#\n]*\b(npm|npx|node|yarn|corepack)\b", re.MULTILINE)


@dataclass(frozen=True)
class Needs:
    """What a builder is made of.

    Attributes:
        image: Its recipe.
        php: Version of PHP, empty when there is none.
        warnings: What the application asks for and does not get, in words.
    """

    image: Recipe
    php: str
    warnings: tuple[str, ...]


def uses_composer(application: Application) -> bool:
    """Whether the build installs packages by composer: by its flavor or in its hook."""
    by_flavor = application.runtime == "php" and application.flavor in ("composer", "default")
    return by_flavor or USES_COMPOSER.search(application.hooks.get("build", "")) is not None


def needs_of(application: Application, settings: BuildSettings) -> Needs:
    """What the builder of an application is made of.

    Raises:
        BuildError: The application asks for a runtime or an extension that is not to be had.
    """
    packages: list[str] = [*TOOLS]
    warnings: list[str] = []
    php = ""
    release = _release_of(application, settings)
    if application.runtime == "php":
        php = application.version
        packages += ["composer", f"php{php}-cli", *(f"php{php}-{name}" for name in MAGENTO_EXTENSIONS)]
        packages += [f"php{php}-{name}" for name in _more_extensions(application, release, warnings)]
    if _needs_node(application):
        packages += ["nodejs", "npm"]
    sources = (settings.php_source.line,) if php and settings.php_source is not None else ()
    commands = (
        f"chroot $1 useradd --uid {USER_ID} --create-home --shell /bin/bash {USER}",
        f"chroot $1 install -d -o {USER} -g {USER} /app",
        ": > $1/etc/machine-id",
    )
    parts = ["builder", release.name, *([f"php{php}"] if php else []), *(["nodejs"] if "npm" in packages else [])]
    image = Recipe("-".join(parts), tuple(sorted(set(packages))), commands, sources, release.name)
    return Needs(image, php, tuple(warnings))


def _release_of(application: Application, settings: BuildSettings) -> debian.Release:
    """The release of Debian that has the application's runtime: nodes with that runtime have the same one.

    Raises:
        BuildError: None has it, or the source of packages that has it cannot be used.
    """
    version, source = application.version, settings.php_source
    if application.runtime == "php":
        if source is not None:
            return _release_of_source(source)
        found = debian.release_where(lambda release: release.php == version)
        choice = _choice("php", lambda release: release.php)
        more = ", or name a source of packages that has it in the build's setting `php_source`"
    elif application.runtime == "nodejs":
        found = debian.release_where(lambda release: release.nodejs == version.split(".")[0])
        choice, more = _choice("nodejs", lambda release: release.nodejs), ""
    else:
        return debian.DEFAULT
    if found is None:
        raise BuildError(
            f"{application.file}: type: found `{application.runtime}:{version}`, which no release of Debian has here;"
            f" write {choice}{more}"
        )
    return found


def _choice(runtime: str, version: Callable[[debian.Release], str]) -> str:
    """What an application may write instead."""
    return " or ".join(f"`type: {runtime}:{version(release)}`" for release in debian.RELEASES.values())


def _release_of_source(source: PackageSource) -> debian.Release:
    if not source.key.is_file():
        raise BuildError(
            f"php_source: there is no key {source.key}, with which the packages of {source.address} are signed"
        )
    if source.suite not in debian.RELEASES:
        raise BuildError(f"php_source: suite is {source.suite!r}; it takes {' or '.join(debian.RELEASES)}")
    return debian.RELEASES[source.suite]


def _needs_node(application: Application) -> bool:
    if application.runtime == "nodejs":
        return True
    by_dependencies = bool(application.dependencies.get("nodejs"))
    return by_dependencies or USES_NODE.search(application.hooks.get("build", "")) is not None


def _more_extensions(application: Application, release: debian.Release, warnings: list[str]) -> list[str]:
    """Packages with the extensions that the application names and the builder would not have."""
    packages = []
    for name in application.extensions:
        plain = name.lower().replace("-", "_")
        package = IN_PACKAGES.get(plain, plain)
        if plain in COMPILED_IN or plain in BY_KEY or package == "common" or package in MAGENTO_EXTENSIONS:
            continue
        if plain in UNSERVED:
            warnings.append(
                f"{application.file}: runtime.extensions: `{name}` is not to be had here ({UNSERVED[plain]});"
                " the application is built and runs without it"
            )
        elif package in PACKAGED:
            packages.append(package)
        else:
            raise BuildError(
                f"{application.file}: runtime.extensions: found `{name}`, for which Debian {release.name} has no"
                " package; take it out, or give the build a source of packages that has it (`php_source`)"
            )
    return packages
