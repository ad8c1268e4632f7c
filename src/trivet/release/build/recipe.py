# SPDX-License-Identifier: GPL-3.0-or-later
"""What a builder has in it: the packages of the runtime, of its extensions and of the build's tools."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass

from trivet.containers.image import Recipe
from trivet.errors import BuildError
from trivet.model.package_sources import php_versions
from trivet.node.specs import debian, magento
from trivet.node.specs import php as table
from trivet.node.specs.php import BY_KEY as BY_KEY
from trivet.node.specs.php import MAGENTO_EXTENSIONS as MAGENTO_EXTENSIONS
from trivet.node.specs.php import Availability
from trivet.release.build.settings import BuildSettings, PackageSource
from trivet.release.project import nodejs
from trivet.release.project.application import Application

USER = "app"
USER_ID = 1000
HOME = f"/home/{USER}"
TOOLS = (
    *("bzip2", "ca-certificates", "curl", "git", "iproute2", "netbase", "openssh-client", "patch", "procps", "rsync"),
    *("tini", "unzip", "xz-utils"),
)
USES_COMPOSER = re.compile(r"^[^#\n]*\bcomposer\b.*\b(install|update|require|create-project)\b", re.MULTILINE)


@dataclass(frozen=True)
class Needs:
    """What a builder is made of.

    Attributes:
        image: Its recipe.
        php: Version of PHP, empty when there is none.
        warnings: What the application asks for and does not get, in words.
        nodejs_archive: Installed in the builder in place of Debian's Node.js.
    """

    image: Recipe
    php: str
    warnings: tuple[str, ...]
    nodejs_archive: nodejs.Archive | None = None


def uses_composer(application: Application) -> bool:
    """Whether the build installs packages by composer: by its flavor or in its hook."""
    by_flavor = application.runtime == "php" and application.flavor in ("composer", "default")
    return by_flavor or uses_recipe(application) or USES_COMPOSER.search(application.hooks.get("build", "")) is not None


def uses_recipe(application: Application) -> bool:
    """Whether the build hook calls ``trivet-magento``."""
    return magento.runs(application.hooks.get("build", ""), magento.BUILD)


def extensions_of(application: Application) -> tuple[str, ...]:
    """The PHP extensions that an application loads, in its build and wherever it runs."""
    return table.loaded_extensions(application.version, application.extensions, application.disabled_extensions)


def needs_of(application: Application, settings: BuildSettings) -> Needs:
    """What the builder of an application is made of.

    Raises:
        BuildError: The application asks for a runtime or an extension that is not to be had.
    """
    packages: list[str] = [*TOOLS]
    warnings: list[str] = []
    php = ""
    release = _release_of(application, settings)
    sources: tuple[PackageSource, ...] = ()
    if application.runtime == "php":
        php = application.version
        source = _source_for(application, release, settings.php_source)
        sources = (source,) if source else ()
        warnings += _check_extensions(application, release, from_source=source is not None)
        # The base list is installed even where it is disabled: Debian's Composer depends on some of it.
        extensions = (*table.loaded_extensions(php, ()), *extensions_of(application))
        packages += ["composer", f"php{php}-cli", *table.packages_of(php, extensions)]
    if uses_recipe(application):
        packages.append("python3")
    archive = None
    if nodejs.uses_nodejs(application):
        # The type of a Node.js application names its version.
        selection = nodejs.select("" if application.runtime == "nodejs" else application.nodejs, release)
        archive = selection.archive
        warnings += [selection.warning] if selection.warning else []
        # The official builds link to libatomic from version 25 on.
        packages += ["libatomic1"] if archive else ["nodejs", "npm"]
    commands = (
        f"chroot $1 useradd --uid {USER_ID} --create-home --shell /bin/bash {USER}",
        f"chroot $1 install -d -o {USER} -g {USER} /app",
        ": > $1/etc/machine-id",
        # Composer runs on plain php, and its dependencies may bring Debian's version as well.
        *([f"chroot $1 update-alternatives --set php /usr/bin/php{php}"] if sources else []),
    )
    parts = ["builder", release.name, *([f"php{php}"] if php else []), *(["nodejs"] if "npm" in packages else [])]
    image = Recipe(
        "-".join(parts), tuple(sorted(set(packages))), commands, release=release.name, package_sources=sources
    )
    return Needs(image, php, tuple(warnings), archive)


def _release_of(application: Application, settings: BuildSettings) -> debian.Release:
    """The release of Debian that has the application's runtime: nodes with that runtime have the same one.

    Raises:
        BuildError: None has it, or the source of packages that has it cannot be used.
    """
    version, source = application.version, settings.php_source
    if application.runtime == "php":
        if source is not None and version in php_versions(supplied := _release_of_source(source), source):
            return supplied
        found = debian.release_where(lambda release: release.php == version)
        choice = _choice("php", lambda release: release.php)
        more = ", or set a `php_source` that has it in the inventory"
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
    if source.suite not in debian.RELEASES:
        raise BuildError(f"php_source: suite is {source.suite!r}; it takes {' or '.join(debian.RELEASES)}")
    return debian.RELEASES[source.suite]


def _source_for(
    application: Application, release: debian.Release, source: PackageSource | None
) -> PackageSource | None:
    """The source, if the application needs a PHP version or an extension that Debian lacks and the source has."""
    version = application.version
    if source is None or version not in source.versions:
        return None
    in_debian = (table.availability(name, version, from_source=False) for name in extensions_of(application))
    if version == release.php and Availability.UNAVAILABLE not in in_debian:
        return None
    return source


def _check_extensions(application: Application, release: debian.Release, *, from_source: bool) -> list[str]:
    """Return a warning for each extension that the application does not get, or cannot disable.

    Raises:
        BuildError: An extension has no package.
    """
    version, warnings = application.version, []
    disabled = set(map(table.canonical, application.disabled_extensions))
    for name in (name for name in application.extensions if table.canonical(name) not in disabled):
        availability = table.availability(name, version, from_source=from_source)
        if availability is Availability.UNSERVED:
            warnings.append(
                f"{application.file}: runtime.extensions: `{name}` is not to be had here"
                f" ({table.UNSERVED[table.canonical(name)]}); the application is built and runs without it"
            )
        elif availability is Availability.UNAVAILABLE:
            in_source = table.availability(name, version, from_source=True) is Availability.PACKAGED
            raise BuildError(
                f"{application.file}: runtime.extensions: found `{name}`, for which Debian {release.name} has no"
                f" package; take it out{', or set a `php_source` that has it in the inventory' if in_source else ''}"
            )
    for name, reason in table.not_disabled(version, application.extensions, application.disabled_extensions).items():
        warnings.append(f"{application.file}: runtime.disabled_extensions: `{name}` stays enabled: {reason}")
    return warnings
